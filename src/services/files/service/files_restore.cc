// Restoring files by the calls that clients make.
#include "services/files/names_records.h"
#include "services/files/object_attributes.h"
#include "services/files/policy/policy.h"
#include "services/files/s3/description.h"
#include "services/files/s3/ownership.h"
#include "services/files/service/files_backup.h"
#include "services/files/service/flat_backup.h"

namespace asterism {

namespace {

/// Smaller files are written side by side, so that they share the syncs of the namespace.
constexpr uint64_t restored_together_bytes_max = 256 << 10, restored_together_max = 32;
/// Shorter holes are filled with zeros.
constexpr uint64_t restored_hole_bytes_min = 1 << 20;
constexpr uint16_t set_id_bits = 06000;

struct SavedEntry {
  std::string path;
  Names::Entry entry;
  files::proto::Answer head;

  bool is_directory() const { return entry.kind == Names::Kind::directory; }
  bool has(const std::string& attribute) const {
    return std::ranges::count(head.attributes(), attribute, &files::proto::Attribute::name) > 0;
  }
  /// Whether it is a bucket whose policy or ownership older nodes would not enforce.
  bool needs_ownership_level() const {
    if (!is_directory()) return false;
    const Names::Attributes attributes = from_proto(head.attributes());
    return s3::Ownership::of(attributes).disables_acls() ||
           policy::Policy::form_of(s3::attribute_of(attributes, object_attribute::policy)) == 3;
  }
};

Result<SavedEntry> decode_saved_entry(const BackupRecord& record) {
  files::proto::Answer head;
  if (!record.item.starts_with('/') || !head.ParseFromString(record.value) || head.entries_size() != 1)
    return fail(ErrorCode::corrupt, "the entry of {} in the backup is malformed", record.item);
  Names::Entry entry = from_proto(head.entries(0));
  return SavedEntry{.path = record.item, .entry = std::move(entry), .head = std::move(head)};
}

bool lies_below(std::string_view path, std::string_view directory) {
  return directory == "/" || (path.starts_with(directory) && path.substr(directory.size()).starts_with('/'));
}

/// None if nothing has the path.
Task<Result<std::optional<Names::Entry>>> find_if_there(Files& files, std::string path) {
  auto found = co_await files.find(administrator, std::move(path));
  if (found) co_return std::move(*found);
  if (found.error().code == ErrorCode::not_found) co_return std::nullopt;
  co_return fail(found.error());
}

class FilesRestorer {
 public:
  FilesRestorer(s3::Store& store, bool replace, BackupReader& in)
      : store_(store), files_(store.files()), replace_(replace), in_(in), writing_(files_.context().executor) {}

  Task<Status> restore_all() {
    while (!failure_) {
      CO_TRY(const std::optional<BackupRecord> head, co_await in_.next_head());
      if (!head) break;
      CO_TRY(SavedEntry saved, decode_saved_entry(*head));
      while (!open_.empty() && !lies_below(saved.path, open_.back().saved.path)) CO_TRY_STATUS(co_await close_top());
      CO_TRY_STATUS(about(head->item, co_await restore_entry(std::move(saved))));
    }
    while (!open_.empty()) CO_TRY_STATUS(co_await close_top());
    co_return co_await join_writes();
  }

 private:
  /// A directory on the way to the present entry.
  struct Directory {
    SavedEntry saved;
    std::string by_id;     // it is short enough wherever the directory lies
    bool created = false;  // so nothing in it is overwritten
    bool takes_attributes = false;
  };
  using NextContent = std::function<Task<Result<std::optional<Bytes>>>()>;

  static Status about(const std::string& path, Status outcome) {
    if (outcome || outcome.error().code == ErrorCode::already_exists) return outcome;
    return fail(outcome.error().code, "{}: {}", path, outcome.error().message);
  }

  Task<Status> join_writes() {
    co_await writing_.join();
    co_return failure_ ? fail(*failure_) : Status();
  }

  /// The times and the quota of a directory are set when all that it holds is there.
  Task<Status> close_top() {
    CO_TRY_STATUS(co_await join_writes());
    const Directory directory = std::move(open_.back());
    open_.pop_back();
    if (!directory.takes_attributes) co_return Status();
    co_return about(directory.saved.path, co_await set_attributes(directory.by_id, directory.saved));
  }

  /// The path at which to create the entry. Creates the directories above one that is restored alone.
  Task<Result<std::string>> target_of(std::string path) {
    const size_t slash = path.rfind('/');
    if (!open_.empty()) co_return (open_.back().saved.path == "/" ? "" : open_.back().by_id) + path.substr(slash);
    if (slash > 0) CO_TRY_STATUS(co_await files_.make_directory(administrator, path.substr(0, slash), 0755, true));
    co_return path;
  }

  Task<Status> restore_bucket(SavedEntry saved) {
    flat::FlatBucket state;
    if (!state.ParseFromString(saved.head.small())) co_return fail(ErrorCode::corrupt, "the backup is malformed");
    CO_TRY(const Names::Entry directory, co_await prepare_flat_restore(store_, saved.path, state, replace_));
    // Before its objects, so that its mode and its policy guard them from the start.
    CO_TRY_STATUS(co_await set_attributes(Names::path_by_id(directory.id), saved));
    co_return co_await restore_flat_versions(store_, saved.path, replace_, in_);
  }

  /// Coding is set before what the directory holds, whose pieces go by it.
  Task<Status> open_directory(Directory directory) {
    if (directory.takes_attributes && directory.saved.has(object_attribute::coding))
      CO_TRY_STATUS(co_await files_.set_any_attribute(administrator, directory.by_id, object_attribute::coding, ""));
    open_.push_back(std::move(directory));
    co_return Status();
  }

  Task<Status> restore_entry(SavedEntry saved) {
    if (saved.needs_ownership_level())
      CO_TRY_STATUS(co_await files_.context().member.wait_for_level(s3::ownership_feature_level));
    if (replace_ && saved.has(object_attribute::lifecycle))
      in_.note(fmt::format("{} has its saved lifecycle rules again, which may delete restored objects", saved.path));
    if (saved.head.is_flat_bucket()) co_return co_await restore_bucket(std::move(saved));
    CO_TRY(const std::string target, co_await target_of(saved.path));
    std::optional<Names::Entry> existing;
    if (open_.empty() || !open_.back().created) {
      CO_TRY(existing, co_await find_if_there(files_, target));
    }
    if (existing && saved.is_directory() && existing->kind == Names::Kind::directory) {
      CO_TRY(const bool unused, co_await is_unused(saved.path, *existing));
      std::string by_id = saved.path == "/" ? "/" : Names::path_by_id(existing->id);
      // The present quota may have no room for a file beside its old version. The saved one is set at the end.
      if (replace_) CO_TRY_STATUS(co_await files_.set_quota(administrator, by_id, Files::no_limit, Files::no_limit));
      Directory merged{.saved = std::move(saved), .by_id = std::move(by_id), .takes_attributes = replace_ || unused};
      co_return co_await open_directory(std::move(merged));
    }
    if (existing && !replace_) co_return exists_already("file " + saved.path);
    const bool is_renamed_over = existing && existing->kind != Names::Kind::directory &&
                                 saved.entry.kind == Names::Kind::file && !linked_.contains(saved.entry.id);
    if (existing && !is_renamed_over) CO_TRY_STATUS(co_await files_.remove(administrator, target, true));
    if (!saved.is_directory()) co_return co_await restore_file(target, std::move(saved));
    const Files::New wanted{
        .kind = Names::Kind::directory, .mode = saved.entry.mode, .owner = {}, .group = {}, .target = {}};
    CO_TRY(const Names::Entry made, co_await files_.make(administrator, target, wanted));
    Directory created{
        .saved = std::move(saved), .by_id = Names::path_by_id(made.id), .created = true, .takes_attributes = true};
    co_return co_await open_directory(std::move(created));
  }

  /// Whether the directory is empty, or the root of a new cluster.
  Task<Result<bool>> is_unused(std::string path, Names::Entry directory) {
    if (path != "/" && directory.children > 0) co_return false;
    CO_TRY(const Names::Page page, co_await files_.list(names_administrator, Names::path_by_id(directory.id), "", 3));
    if (path != "/") co_return !page.is_flat;
    co_return std::ranges::all_of(page.entries,
                                  [](const auto& each) { return each.first == "tmp" || each.first == "user"; });
  }

  Task<Status> restore_file(std::string target, SavedEntry saved) {
    const bool has_other_names = saved.entry.links > 1;
    if (const auto first = linked_.find(saved.entry.id); first != linked_.end()) {
      CO_TRY_STATUS(co_await files_.link(administrator, Names::path_by_id(first->second), target));
      co_return Status();
    }
    if (has_other_names || saved.entry.bytes > restored_together_bytes_max) {
      CO_TRY(const uint64_t id, co_await create(target, saved, [this] { return in_.next_content(); }));
      if (has_other_names) linked_[saved.entry.id] = id;
      co_return Status();
    }
    std::deque<Bytes> content;
    while (true) {
      CO_TRY(std::optional<Bytes> record, co_await in_.next_content());
      if (!record) break;
      content.push_back(std::move(*record));
    }
    Semaphore::Permit permit = co_await permits_.acquire();
    writing_.spawn(create_beside(std::move(target), std::move(saved), std::move(content), std::move(permit)));
    co_return Status();
  }

  Task<void> create_beside(std::string target, SavedEntry saved, std::deque<Bytes> content,
                           [[maybe_unused]] Semaphore::Permit permit) {
    const auto next = [&content]() -> Task<Result<std::optional<Bytes>>> {
      if (content.empty()) co_return std::nullopt;
      Bytes record = std::move(content.front());
      content.pop_front();
      co_return record;
    };
    const auto created = co_await create(std::move(target), saved, next);
    if (!created && !failure_) failure_ = about(saved.path, fail(created.error())).error();
  }

  /// Returns the new id.
  Task<Result<uint64_t>> create(std::string target, const SavedEntry& saved, NextContent next) {
    uint64_t id = 0;
    if (saved.entry.kind == Names::Kind::file) {
      CO_TRY(id, co_await write_and_rename(std::move(target), saved, std::move(next)));
    } else {
      CO_TRY(const std::optional<Bytes> content, co_await next());
      const Files::New wanted{.kind = saved.entry.kind,
                              .mode = saved.entry.mode,
                              .owner = {},
                              .group = {},
                              .target = content && !content->empty() ? content->substr(1) : "",
                              .device = saved.entry.device};
      CO_TRY(const Names::Entry made, co_await files_.make(administrator, std::move(target), wanted));
      id = made.id;
    }
    CO_TRY_STATUS(co_await set_attributes(Names::path_by_id(id), saved));
    co_return id;
  }

  /// A file gets its name when it is whole, and the one that it replaces stays until then.
  Task<Result<uint64_t>> write_and_rename(std::string target, const SavedEntry& saved, NextContent next) {
    const std::string unfinished =
        fmt::format("{}/._RESTORING_{}", target.substr(0, target.rfind('/')), saved.entry.id);
    const Result<uint64_t> id =
        co_await (s3::is_encrypted(saved.head.attributes()) ? write_encrypted(unfinished, saved, std::move(next))
                                                            : write_file(unfinished, saved.entry, std::move(next)));
    const Status named =
        id ? co_await files_.rename(administrator, unfinished, std::move(target), replace_) : fail(id.error());
    if (named) co_return id;
    // If this fails too, the next restore overwrites the file.
    (void)co_await files_.remove(administrator, unfinished, false);
    co_return fail(named.error());
  }

  /// As S3 writes it, with the root for its bucket. Such a file has no holes.
  Task<Result<uint64_t>> write_encrypted(std::string target, const SavedEntry& saved, NextContent next) {
    s3::NewContent content(files_, 0, saved.head.attributes());
    for (uint64_t left = saved.entry.bytes; left > 0;) {
      CO_TRY(std::optional<Bytes> record, co_await next());
      if (!record || !record->starts_with(FilesBackup::bytes_kind) || record->size() - 1 > left)
        co_return fail(ErrorCode::corrupt, "the backup is malformed");
      left -= record->size() - 1;
      CO_TRY_STATUS(co_await content.write(Buffer(std::move(*record)).slice(1)));
    }
    files::proto::Step step;
    step.set_path(target);
    step.mutable_object()->set_bucket(names::root_id);
    step.mutable_object()->mutable_put()->set_mode(saved.entry.mode);
    CO_TRY_STATUS(co_await content.finish(*step.mutable_object()));
    CO_TRY(const files::proto::Answer stored, co_await files_.names().take(administrator, std::move(step)));
    if (stored.object().refusal() != s3::ObjectAnswer::NONE) co_return exists_already("directory " + target);
    if (saved.entry.copies != 0) CO_TRY_STATUS(co_await files_.set_copies(administrator, target, saved.entry.copies));
    CO_TRY(const Names::Entry file, co_await files_.find(administrator, std::move(target)));
    co_return file.id;
  }

  Task<Result<uint64_t>> write_file(std::string target, Names::Entry entry, NextContent next) {
    const Files::Creation creation{
        .mode = entry.mode, .copies = entry.copies, .replace = true, .block_bytes = entry.block_size()};
    CO_TRY(std::shared_ptr<FileWriter> writer, co_await files_.create(administrator, std::move(target), creation));
    const uint64_t id = writer->entry().id;
    while (true) {
      CO_TRY(std::optional<Bytes> record, co_await next());
      if (!record) break;
      if (record->starts_with(FilesBackup::bytes_kind)) {
        CO_TRY_STATUS(co_await writer->write(Buffer(std::move(*record)).slice(1)));
        continue;
      }
      ByteReader hole(*record);
      if (hole.u8() != FilesBackup::hole_kind) co_return fail(ErrorCode::corrupt, "the backup is malformed");
      CO_TRY_STATUS(co_await add_hole(writer, hole.varint()));
    }
    if (writer->bytes() != entry.bytes)
      co_return fail(ErrorCode::corrupt, "the backup has {} of its {} bytes", writer->bytes(), entry.bytes);
    CO_TRY_STATUS(co_await writer->close());
    co_return id;
  }

  /// A writer cannot leave a hole, so another one goes on behind it.
  Task<Status> add_hole(std::shared_ptr<FileWriter>& writer, uint64_t bytes) {
    if (bytes < restored_hole_bytes_min) co_return co_await writer->write(Bytes(bytes, '\0'));
    const std::string by_id = Names::path_by_id(writer->entry().id);
    const Files::Edit longer{.ranges = {}, .length = writer->bytes() + bytes};
    CO_TRY_STATUS(co_await writer->close());
    CO_TRY_STATUS(co_await files_.edit(administrator, by_id, longer, [] { return finished(Result<Bytes>()); }));
    CO_TRY(writer, co_await files_.append(administrator, by_id));
    co_return Status();
  }

  Task<Status> set_attributes(std::string path, const SavedEntry& saved) {
    const Names::Entry& entry = saved.entry;
    CO_TRY_STATUS(co_await files_.set_owner(administrator, path, entry.owner, entry.group));
    // A new owner clears these bits, and a new directory inherits one.
    if (saved.is_directory() || (entry.mode & set_id_bits) != 0)
      CO_TRY_STATUS(co_await files_.set_mode(administrator, path, entry.mode));
    for (const auto& attribute : saved.head.attributes())
      CO_TRY_STATUS(co_await files_.set_any_attribute(administrator, path, attribute.name(), attribute.value()));
    if (saved.head.has_quota()) {
      const Names::Quota quota = from_proto(saved.head.quota());
      CO_TRY_STATUS(co_await files_.set_quota(administrator, path, quota.names_max.value_or(Files::no_limit),
                                              quota.bytes_max.value_or(Files::no_limit)));
    }
    co_return co_await files_.set_times(administrator, path, entry.modified, entry.accessed);
  }

  s3::Store& store_;
  ClusterFiles& files_;
  const bool replace_;
  BackupReader& in_;
  std::vector<Directory> open_;
  std::map<uint64_t, uint64_t> linked_;  // the new ids of files with several names, by their saved ids
  std::optional<Error> failure_;         // the first among the files that are written side by side
  Semaphore permits_{restored_together_max};
  TaskGroup writing_;
};

}  // namespace

Task<Status> FilesBackup::check(RestoreOrder order, BackupReader& heads) {
  // A lookup would create the namespace.
  const bool exists = static_cast<bool>(files_.names().group().id());
  std::optional<std::string> missing;  // the latest directory that the cluster lacks
  while (true) {
    CO_TRY(const std::optional<BackupRecord> head, co_await heads.next_head());
    if (!head) co_return Status();
    if (!head->item.starts_with('/')) co_return fail(ErrorCode::invalid_argument, "{} is no absolute path", head->item);
    CO_TRY(const SavedEntry saved, decode_saved_entry(*head));
    if (saved.is_directory() && (saved.head.is_flat_bucket() || saved.entry.children > 0))
      CO_TRY_STATUS(co_await check_kind_of_bucket(store_, saved.path, saved.head.is_flat_bucket()));
    if (order.replace) continue;
    if (saved.head.is_flat_bucket()) CO_TRY_STATUS(co_await check_flat_restore(store_, saved.path));
    if (!exists) continue;
    if (missing && lies_below(head->item, *missing)) continue;
    CO_TRY(const std::optional<Names::Entry> existing, co_await find_if_there(files_, saved.path));
    if (!existing && saved.is_directory()) missing = saved.path;
    const bool merges = existing && saved.is_directory() && existing->kind == Names::Kind::directory;
    if (existing && !merges) co_return exists_already("file " + saved.path);
  }
}

Task<Status> FilesBackup::restore(RestoreOrder order, BackupReader& in) {
  FilesRestorer restorer(store_, order.replace, in);
  co_return co_await restorer.restore_all();
}

}  // namespace asterism
