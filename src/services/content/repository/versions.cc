#include "services/content/repository/versions.h"

#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/content/ipld/dag_cbor.h"
#include "services/content/repository/names.h"

namespace asterism::content {

namespace {

constexpr std::string_view version_prefix = "/ipfs/", version_suffix = "/tree";

Block block_of(const Version& version) {
  Node::Map fields{{"tree", Node::link(version.tree)},
                   {"parent", version.parent ? Node::link(*version.parent) : Node()},
                   {"message", Node::string(version.message)},
                   {"author", Node::string(version.author)},
                   {"time", Node::string(to_rfc3339(version.time))}};
  if (version.with_hidden) fields.push_back({"hidden", Node::boolean(*version.with_hidden)});
  Bytes bytes = encode_dag_cbor(Node::map(std::move(fields)));
  Cid cid = Cid::of(codec::dag_cbor, bytes);
  return {.cid = std::move(cid), .bytes = std::move(bytes)};
}

std::optional<Cid> published_version(const proto::Name& name) {
  const Result<IpnsRecord> record = decode_record(name.record());
  if (!record || !record->value.starts_with(version_prefix)) return std::nullopt;
  const std::string_view path = std::string_view(record->value).substr(version_prefix.size());
  if (!path.ends_with(version_suffix)) return std::nullopt;
  const Result<Cid> cid = Cid::parse(path.substr(0, path.size() - version_suffix.size()));
  return cid && cid->codec == codec::dag_cbor ? std::optional(*cid) : std::nullopt;
}

/// Removes "~N" from the end of a revision, and returns N. 0 if it has none.
uint64_t take_steps_back(std::string& revision) {
  const size_t tilde = revision.rfind('~');
  if (tilde == std::string::npos) return 0;
  const auto back = parse_as<uint64_t>(revision.substr(tilde + 1));
  if (back) revision.resize(tilde);
  return back.value_or(0);
}

Task<Result<Cid>> find_latest(Repository& repository, std::string name) {
  const Result<proto::Key> key = co_await find_key(repository.store, name);
  if (!key && key.error().code != ErrorCode::not_found) co_return fail(key.error());
  const Result<Cid> cid = Cid::parse(name);
  if (!key && cid && cid->codec != codec::libp2p_key && cid->version == 1) co_return cid;
  const Result<PeerId> id = key ? PeerId::decode(key->id()) : PeerId::parse(name);
  if (!id) co_return fail(ErrorCode::not_found, "{} has no versions: commit it first", to_utf8(name));
  CO_TRY(proto::Name stored, co_await stored_name(repository.store, *id));
  if (!key) {
    CO_TRY(*stored.mutable_record(), co_await find_record(repository, *id, Reach::peers));
  }
  if (std::optional<Cid> latest = latest_version(stored)) co_return *latest;
  co_return fail(ErrorCode::not_found, "the name of {} leads to no version", to_utf8(name));
}

/// Refuses to prune if the name was rolled back to a version that would be dropped.
Task<Status> check_published_is_kept(RequestBlocks& blocks, const proto::Name& name, Cid head, uint64_t kept) {
  CO_TRY(const IpnsRecord record, decode_record(name.record()));
  if (published_version(name) == head || !record.value.starts_with(version_prefix)) co_return Status();
  const std::string_view path = std::string_view(record.value).substr(version_prefix.size());
  const Result<Cid> root = Cid::parse(path.substr(0, path.find('/')));
  std::optional<Cid> next = head;
  for (uint64_t back = 0; root && next; ++back) {
    CO_TRY(const Version version, co_await read_version(blocks, *next));
    next = version.parent;
    if (version.tree != *root && version.cid != *root) continue;
    if (back < kept) break;
    co_return fail(ErrorCode::invalid_argument,
                   "the name leads to version ~{}, which would be dropped: keep {} versions, or publish another", back,
                   back + 1);
  }
  co_return Status();
}

/// The pin moves from `replaced` to the version, and the name and the head with it.
Result<proto::Update> update_for(Repository& repository, const Caller& caller, const proto::Key& key,
                                 const proto::Name& present, const Version& version,
                                 const std::optional<Cid>& replaced) {
  proto::Update update;
  const std::string pin_name(cut_utf8(key.name(), NewPin::name_bytes_max));
  TRY(*update.add_pins(), make_pin(caller, {.cid = version.cid, .name = pin_name}));
  if (replaced) {
    proto::Unpin& unpin = *update.add_unpins();
    unpin.set_cid(replaced->bytes());
    unpin.set_owner(caller.owner());
    unpin.set_may_be_absent(true);
    unpin.set_name(pin_name);
  }
  const Publication publication{.value = fmt::format("{}{}{}", version_prefix, version.cid, version_suffix),
                                .ttl = 1min};
  TRY(*update.mutable_naming(), next_naming(key, present, publication, repository.context.clock.wall_now()));
  update.mutable_naming()->mutable_name()->set_head(version.cid.bytes());
  return update;
}

}  // namespace

std::optional<Cid> latest_version(const proto::Name& name) {
  const Result<Cid> head = Cid::decode(name.head());
  return head ? *head : published_version(name);
}

Task<Result<Version>> read_version(BlockSource& source, Cid cid) {
  const auto no_version = [&] { return fail(ErrorCode::invalid_argument, "{} is no version", cid); };
  if (cid.codec != codec::dag_cbor) co_return no_version();
  CO_TRY(const Bytes bytes, co_await source.get(cid));
  CO_TRY(const Node node, decode_dag_cbor(bytes));
  const Cid *tree = node["tree"].as_link(), *parent = node["parent"].as_link();
  const std::string *message = node["message"].as_string(), *author = node["author"].as_string();
  const std::string* time = node["time"].as_string();
  if (tree == nullptr || message == nullptr || author == nullptr || time == nullptr) co_return no_version();
  Version version{.cid = cid, .tree = *tree, .message = *message, .author = *author};
  if (parent != nullptr) version.parent = *parent;
  version.with_hidden = node["hidden"].as_boolean();
  CO_TRY(version.time, from_rfc3339(*time));
  co_return version;
}

Task<Result<Version>> find_version(RequestBlocks& blocks, std::string revision) {
  const uint64_t back = take_steps_back(revision);
  CO_TRY(Cid latest, co_await find_latest(blocks.repository(), revision));
  CO_TRY(Version version, co_await read_version(blocks, std::move(latest)));
  for (uint64_t gone = 0; gone < back; ++gone) {
    if (!version.parent)
      co_return fail(ErrorCode::not_found, "{} has only {} earlier versions", to_utf8(revision), gone);
    CO_TRY(version, co_await read_version(blocks, *version.parent));
  }
  co_return version;
}

Task<Result<CommittedPath>> find_committed_path(RequestBlocks& blocks, std::string path) {
  constexpr size_t tries_max = 32;
  size_t end = path.size();
  for (size_t tries = 0; tries < tries_max && end > 0 && end != std::string::npos; ++tries) {
    Result<Version> version = co_await find_version(blocks, path.substr(0, end));
    if (version) co_return CommittedPath{.version = std::move(*version), .below = path.substr(end)};
    if (version.error().code != ErrorCode::not_found) co_return fail(version.error());
    end = path.rfind('/', end - 1);
  }
  co_return fail(ErrorCode::not_found, "{} lies in no version", to_utf8(path));
}

Task<Result<CommittedPath>> find_latest_path(RequestBlocks& blocks, std::string path) {
  CO_TRY(CommittedPath found, co_await find_committed_path(blocks, path));
  std::string revision = path.substr(0, path.size() - found.below.size());
  if (take_steps_back(revision) == 0) co_return found;
  CO_TRY(found.version, co_await find_version(blocks, std::move(revision)));
  co_return found;
}

Task<Status> check_commit(Store& store, Caller caller, std::string key) {
  CO_TRY_STATUS(caller.check_pins(Permission::write));
  const Result<proto::Key> found = co_await find_key(store, key);
  if (found) co_return caller.check_name(Permission::write, found->name(), found->owner());
  if (found.error().code != ErrorCode::not_found) co_return fail(found.error());
  co_return caller.check_name(Permission::create, key);
}

Task<Result<Committed>> commit(RequestBlocks& blocks, Caller caller, Commit order) {
  Repository& repository = blocks.repository();
  if (order.message.size() > Version::message_bytes_max || !is_utf8(order.message))
    co_return fail(ErrorCode::invalid_argument, "a message has at most {} bytes of UTF-8", Version::message_bytes_max);
  Result<proto::Key> key = co_await find_key(repository.store, order.key);
  if (!key && key.error().code == ErrorCode::not_found) {
    const Result<SigningKey> made = co_await generate_key(repository.store, caller, order.key);
    if (!made && made.error().code != ErrorCode::already_exists) co_return fail(made.error());
    key = co_await find_key(repository.store, order.key);
  }
  if (!key) co_return fail(key.error());
  CO_TRY_STATUS(co_await check_commit(repository.store, caller, key->name()));
  CO_TRY(const PeerId name, PeerId::decode(key->id()));
  while (true) {
    CO_TRY(const proto::Name present, co_await stored_name(repository.store, name));
    Version version{.tree = order.tree,
                    .parent = latest_version(present),
                    .message = order.message,
                    .author = to_utf8(caller.file_user()),
                    .time = repository.context.clock.wall_now(),
                    .with_hidden = order.with_hidden};
    bool is_new = true;
    if (version.parent) {
      const Result<Version> latest = co_await read_version(blocks, *version.parent);
      if (!latest && latest.error().code != ErrorCode::not_found) co_return fail(latest.error());
      if (!latest) version.parent.reset();  // the history was unpinned and collected
      // The next checkout must know that this commit has left names out, also if the tree is the same.
      const bool begins_to_omit = latest && latest->with_hidden == true && !order.with_hidden;
      is_new = !latest || latest->tree != order.tree || begins_to_omit;
      if (!is_new) version = *latest;
    }
    if (is_new) {
      Block block = block_of(version);
      version.cid = block.cid;
      CO_TRY_STATUS(co_await blocks.put(std::move(block)));
    }
    CO_TRY(proto::Update update,
           update_for(repository, caller, *key, present, version, is_new ? version.parent : std::nullopt));
    if (published_version(present) == version.cid) update.clear_naming();
    CO_TRY(const bool is_applied, co_await blocks.finish_with(update));
    if (!is_applied) continue;
    if (update.has_naming()) announce(repository, update.naming());
    co_return Committed{.version = std::move(version), .name = name, .is_new = is_new};
  }
}

Task<Result<Pruned>> prune(RequestBlocks& blocks, Caller caller, std::string key_name, uint64_t kept) {
  Repository& repository = blocks.repository();
  if (kept < 1 || kept > kept_versions_max)
    co_return fail(ErrorCode::invalid_argument, "1 to {} versions can be kept", kept_versions_max);
  CO_TRY(const proto::Key key, co_await find_key(repository.store, key_name));
  CO_TRY_STATUS(co_await check_commit(repository.store, caller, key.name()));
  CO_TRY(const PeerId name, PeerId::decode(key.id()));
  while (true) {
    CO_TRY(const proto::Name present, co_await stored_name(repository.store, name));
    const std::optional<Cid> head = latest_version(present);
    if (!head) co_return fail(ErrorCode::not_found, "{} has no versions: commit it first", to_utf8(key_name));
    std::vector<Cid> cids;  // the latest first
    std::optional<Cid> next = head;
    while (next && cids.size() < kept) {
      CO_TRY(const Version version, co_await read_version(blocks, cids.emplace_back(*next)));
      next = version.parent;
    }
    if (!next) co_return Pruned{.latest = *head, .kept = cids.size()};
    CO_TRY_STATUS(co_await check_published_is_kept(blocks, present, *head, kept));
    Version version;
    for (std::optional<Cid> parent; !cids.empty(); cids.pop_back()) {
      CO_TRY(version, co_await read_version(blocks, cids.back()));
      version.parent = parent;
      Block block = block_of(version);
      parent = version.cid = block.cid;
      CO_TRY_STATUS(co_await blocks.put(std::move(block)));
    }
    CO_TRY(proto::Update update, update_for(repository, caller, key, present, version, head));
    // The record always changes, so that a concurrent commit notices the new head. Its path stays if a user chose it.
    if (published_version(present) != head) {
      CO_TRY(const IpnsRecord record, decode_record(present.record()));
      CO_TRY(*update.mutable_naming(), next_naming(key, present, {.value = record.value, .ttl = record.ttl},
                                                   repository.context.clock.wall_now()));
      update.mutable_naming()->mutable_name()->set_head(version.cid.bytes());
    }
    CO_TRY(const bool is_applied, co_await blocks.finish_with(update));
    if (!is_applied) continue;
    announce(repository, update.naming());
    co_return Pruned{.latest = version.cid, .kept = kept, .has_dropped = true};
  }
}

}  // namespace asterism::content
