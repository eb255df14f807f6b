#include "services/files/s3/file_view.h"

#include "engine/base/hash.h"
#include "services/files/object_attributes.h"
#include "services/files/s3/access.h"
#include "services/files/s3/conversion.h"

namespace asterism::s3 {

using files::proto::Answer;
using files::proto::Question;

namespace {

std::unexpected<Error> error_at(std::string_view path, const Fault& fault) {
  if (fault.status == 404) return fail(ErrorCode::not_found, "{} does not exist", path);
  return fail(fault.status == 403 ? ErrorCode::unauthorized : ErrorCode::unavailable, "{}", fault.message);
}

bool is_file_name(std::string_view name) {
  return !name.empty() && name != "." && name != ".." && name.size() <= Names::name_bytes_max;
}

}  // namespace

/// One question about one item.
class FileView::Reading {
 public:
  Reading(FileView& view, FileUser user, Item item, Bucket bucket, policy::Policy rules)
      : view_(view),
        user_(std::move(user)),
        item_(std::move(item)),
        bucket_(std::move(bucket)),
        rules_(std::move(rules)),
        path_(bucket_.path_of(item_.key)),
        prefix_(item_.key.empty() ? "" : item_.key + '/') {}

  Task<Result<Answer>> answer(const Question& question) {
    CO_TRY_STATUS(view_.store_.check_flat_access(user_, bucket_, 0));
    const uint32_t access = question.check_access();
    if ((access & names::writable) != 0) co_return fail(ErrorCode::unauthorized, "{}{}", path_, Names::in_flat_bucket);
    const bool reads = question.has_open() || (access & names::readable) != 0;
    CO_TRY(std::optional<Answer> file, co_await find_file(question, reads));
    if (file && question.has_list()) co_return fail(ErrorCode::invalid_argument, "{} is not a directory", path_);
    if (file) co_return std::move(*file);
    if (question.has_list() || (access & names::readable) != 0) CO_TRY_STATUS(check_may_list(prefix_));
    CO_TRY(const bool is_directory, co_await has_keys(prefix_));
    if (!is_directory) co_return fail(ErrorCode::not_found, "{} does not exist", path_);
    if (question.has_open() || question.has_is_written())
      co_return fail(ErrorCode::invalid_argument, "{} is a directory", path_);
    if (question.has_list()) co_return co_await list(question.list());
    Answer directory;
    describe(item_.key, nullptr, *directory.add_entries());
    co_return directory;
  }

 private:
  /// By name. None: a directory.
  using Children = std::map<std::string, std::optional<ObjectAnswer::Listed>>;

  /// What only S3's requests have cannot be known here, so a Deny holds as if they met its condition.
  bool is_denied(std::string_view action, std::string_view key, const Pairs* tags, const std::string* prefix) const {
    // A node that reads a block has checked the client's token.
    if (user_.administrator && user_.name.empty()) return false;
    const auto facts = [&](std::string_view name) -> policy::Values {
      if (prefix != nullptr && name == "s3:prefix") return std::vector{*prefix};
      if (prefix != nullptr && name == "s3:delimiter") return std::vector<std::string>{"/"};
      return common_fact(name, user_.name, view_.context_.clock.wall_now(), tags);
    };
    const policy::Request request{
        .user = user_.name, .roles = user_.groups, .action = action, .key = key, .facts = facts};
    return rules_.decide(request) == policy::Effect::deny;
  }

  std::unexpected<Error> denied() const {
    return fail(ErrorCode::unauthorized, "{}: the bucket's policy denies this to {}", path_, user_.name);
  }

  Status check_may_list(const std::string& prefix) const {
    if (is_denied("ListBucket", "", nullptr, &prefix)) return denied();
    return view_.store_.check_flat_access(user_, bucket_, names::readable);
  }

  /// None if the item is no file.
  Task<Result<std::optional<Answer>>> find_file(const Question& question, bool reads) {
    if (item_.key.empty()) co_return std::nullopt;
    ObjectQuestion query;
    query.mutable_get()->set_with_content(question.has_open());
    const Files::Range part{.offset = question.offset(), .bytes = question.bytes()};
    Checked<Answer> found = co_await view_.store_.ask(reads ? user_ : administrator, bucket_, item_.key, query, part);
    if (found && found->object().is_marker()) found = no_such_key();
    if (!found && found.error().status == 404 && item_.number == 0) co_return std::nullopt;
    if (!found) co_return error_at(path_, found.error());
    ObjectAnswer::Listed version;
    version.set_modified_us(found->object().modified_us());
    version.set_number(found->object().number() != 0 ? found->object().number()
                                                     : number_of_moved({version.modified_us()}));
    version.set_bytes(found->entries(0).bytes());
    if (item_.number != 0 && item_.number != version.number()) co_return error_at(path_, no_such_key().error());
    const Pairs tags = decode_pairs(attribute_of(from_proto(found->attributes()), object_attribute::tags));
    // A listing shows as much as a file's status.
    const bool is_listed = !reads && check_may_list(item_.key.substr(0, item_.key.rfind('/') + 1));
    if (!is_listed && is_denied("GetObject", item_.key, &tags, nullptr)) co_return denied();
    found->clear_attributes();
    found->clear_entries();
    describe(item_.key, &version, *found->add_entries());
    co_return std::move(*found);
  }

  Task<Result<Answer>> list_keys(std::string prefix, std::string after, uint32_t max) {
    ObjectQuestion query;
    query.mutable_list()->set_prefix(std::move(prefix));
    query.mutable_list()->set_delimiter("/");
    query.mutable_list()->set_after(std::move(after));
    query.mutable_list()->set_max(max);
    Checked<Answer> page = co_await view_.store_.ask(administrator, bucket_, "", std::move(query));
    if (!page) co_return error_at(path_, page.error());
    co_return std::move(*page);
  }

  Task<Result<bool>> has_keys(std::string prefix) {
    if (prefix.empty()) co_return true;
    CO_TRY(const Answer page, co_await list_keys(std::move(prefix), "", 0));
    co_return page.more();
  }

  /// The directory "o" has the keys "o/…", which come behind "o+". So a page that ends with such a key may lack it.
  Task<Status> add_late_directories(const std::string& last, const std::string& after, Children& children) {
    for (size_t size = 1; size < last.size() && size <= Names::name_bytes_max; ++size) {
      const std::string name = last.substr(0, size);
      if (static_cast<uint8_t>(last[size]) >= '/' || name <= after || !is_file_name(name)) continue;
      CO_TRY(const bool is_there, co_await has_keys(prefix_ + name + '/'));
      if (is_there) children.try_emplace(name);
    }
    co_return Status();
  }

  Task<Result<Answer>> list(const Question::List& wanted) {
    Children children;
    Answer page;
    page.set_more(true);
    for (std::string last = wanted.after(); page.more() && children.empty();) {
      CO_TRY(page, co_await list_keys(prefix_, last.empty() ? "" : prefix_ + last, std::max(wanted.max(), 1u)));
      for (const ObjectAnswer::Listed& listed : page.object().listed()) {
        last = listed.key().substr(prefix_.size());
        const std::string name = last.substr(0, last.size() - (listed.is_prefix() ? 1 : 0));
        // A file comes before the directory of its name, and hides it.
        if (name > wanted.after() && is_file_name(name))
          children.try_emplace(name, listed.is_prefix() ? std::nullopt : std::optional(listed));
      }
      if (page.more()) CO_TRY_STATUS(co_await add_late_directories(last, wanted.after(), children));
      // The key that is the directory's own marker.
      if (last.empty()) last.push_back('\0');
    }
    Answer answer;
    answer.set_more(page.more() || children.size() > wanted.max());
    for (const auto& [name, version] : children | std::views::take(wanted.max())) {
      files::proto::Entry& entry = *answer.add_entries();
      describe(prefix_ + name, version ? &*version : nullptr, entry);
      entry.set_name(name);
    }
    co_return answer;
  }

  /// `version`: null for a directory.
  void describe(const std::string& key, const ObjectAnswer::Listed* version, files::proto::Entry& out) {
    constexpr uint16_t read_only = 0444, read_and_pass = 0555;
    const bool is_file = version != nullptr;
    const WallTime time = is_file ? WallTime{version->modified_us()} : bucket_.entry.modified;
    const uint64_t number = is_file ? version->number() : 0;
    to_proto(
        {.kind = is_file ? Names::Kind::file : Names::Kind::directory,
         .id = key.empty() ? bucket_.entry.id : view_.remember({.bucket = bucket_.name, .key = key, .number = number}),
         .mode = static_cast<uint16_t>(bucket_.entry.mode & (is_file ? read_only : read_and_pass)),
         .owner = bucket_.entry.owner,
         .group = bucket_.entry.group,
         .modified = time,
         .accessed = time,
         .changed = time,
         .bytes = is_file ? version->bytes() : 0,
         .version = number,
         .block_bytes = is_file ? Names::usual_block_bytes : 0},
        out);
  }

  FileView& view_;
  const FileUser user_;
  const Item item_;
  const Bucket bucket_;
  const policy::Policy rules_;
  const std::string path_, prefix_;
};

Bytes FileView::Item::encode() const {
  Bytes bytes;
  ByteWriter out(bytes);
  out.sized(bucket);
  out.sized(key);
  out.varint(number);
  return bytes;
}

FileView::Item FileView::Item::decode(BytesView bytes) {
  ByteReader in(bytes);
  return {.bucket = std::string(in.sized()), .key = std::string(in.sized()), .number = in.varint()};
}

FileView::FileView(Store& store) : store_(store), context_(store.files().context()) {
  store.files().set_flat_files(*this);
  context_.member.rpc.handle(rpc_method::flat_id, [this](RpcRequest request) -> Task<Result<Bytes>> {
    const Bytes* item = find_remembered(ByteReader(request.payload).varint());
    co_return item != nullptr ? *item : Bytes();
  });
}

const Bytes* FileView::find_remembered(uint64_t id) const {
  for (const auto* items : {&recent_, &earlier_})
    if (const auto found = items->find(id); found != items->end()) return &found->second;
  return nullptr;
}

uint64_t FileView::remember(const Item& item) {
  Bytes encoded = item.encode();
  const uint64_t id = first_id + xxh3(encoded) % first_id;
  remember(id, std::move(encoded));
  return id;
}

void FileView::remember(uint64_t id, Bytes item) {
  constexpr size_t overhead_bytes = 80;
  if (recent_.contains(id)) return;
  if (recent_bytes_ > remembered_bytes_max) {
    earlier_ = std::exchange(recent_, {});
    recent_bytes_ = 0;
  }
  recent_bytes_ += item.size() + overhead_bytes;
  recent_.emplace(id, std::move(item));
}

Task<Result<FileView::Item>> FileView::find_id(uint64_t id, std::string path) {
  constexpr Duration question_limit = 2s;
  const Bytes* own = find_remembered(id);
  Bytes item = own != nullptr ? *own : Bytes();
  const std::vector<NodeId> others = item.empty() ? context_.member.others_up() : std::vector<NodeId>();
  Bytes request;
  ByteWriter(request).varint(id);
  for (size_t i = 0; i < others.size() && item.empty(); ++i) {
    const Instant deadline = context_.executor.now() + question_limit;
    item = (co_await context_.member.rpc.call(others[i], rpc_method::flat_id, Bytes(request), deadline)).value_or("");
  }
  if (item.empty()) co_return fail(ErrorCode::not_found, "{} does not exist", path);
  remember(id, item);
  co_return Item::decode(item);
}

Task<Result<FileView::Item>> FileView::resolve(std::string path) {
  if (const std::optional<ById> by_id = split_by_id(path)) {
    const std::string below(by_id->below);
    if (by_id->id >= first_id) {
      CO_TRY(Item item, co_await find_id(by_id->id, path));
      if (!below.empty()) item = {.bucket = item.bucket, .key = item.key + below};
      co_return item;
    }
    Question question;
    question.set_path_of(by_id->id);
    CO_TRY(const Answer found, co_await store_.files().names().ask(administrator, std::move(question)));
    path = (found.entries(0).name() == "/" ? "" : found.entries(0).name()) + below;
  }
  const std::string within = path.substr(std::min(buckets_path.size() + 1, path.size()));
  const size_t slash = std::min(within.find('/'), within.size());
  co_return Item{.bucket = within.substr(0, slash), .key = within.substr(std::min(slash + 1, within.size()))};
}

Task<Result<Answer>> FileView::ask(FileUser user, Question question) {
  CO_TRY(Item item, co_await resolve(question.path()));
  Checked<Bucket> bucket = co_await store_.find_bucket(item.bucket);
  if (bucket && !bucket->flat) bucket = no_such_bucket();
  if (!bucket) co_return error_at(question.path(), bucket.error());
  Checked<policy::Policy> rules = policy_of(*bucket);
  if (!rules) co_return error_at(question.path(), rules.error());
  Reading reading(*this, std::move(user), std::move(item), std::move(*bucket), std::move(*rules));
  co_return co_await reading.answer(question);
}

}  // namespace asterism::s3
