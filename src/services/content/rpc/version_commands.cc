// The commands asterism/*, which Kubo lacks: the cluster's files and their versions. README.md describes the answers.
#include "services/content/repository/cluster_tree.h"
#include "services/content/repository/names.h"
#include "services/content/repository/versions.h"
#include "services/content/rpc/add_options.h"
#include "services/content/rpc/call.h"
#include "services/content/unixfs/tree_diff.h"

namespace asterism::content::rpc {

namespace {

json::value text_or_null(const CidStyle& cids, const std::optional<Cid>& cid) {
  return cid ? json::value(json::string(cids.text(*cid))) : json::value();
}

/// "/site/" and "/site" are one path, and so one key.
std::string without_last_slashes(std::string path) {
  while (path.size() > 1 && path.starts_with('/') && path.ends_with('/')) path.pop_back();
  return path;
}

json::object progress_line(const TreeProgress& progress) {
  return {{"Progress", json::object{{"Files", progress.files},
                                    {"Bytes", progress.bytes},
                                    {"UnchangedFiles", progress.unchanged_files},
                                    {"UnchangedBytes", progress.unchanged_bytes}}}};
}

/// Runs work that goes through a tree and yields the last line. The line before that has the final progress.
template <Task<Result<json::object>> (*work)(Call&, TreeProgress&)>
Task<Status> with_tree_progress(Call& call) {
  call.reply.end_with_error_line();
  TreeProgress progress;
  const auto run = [&]() -> Task<Status> {
    CO_TRY(const json::object result, co_await work(call, progress));
    call.reply.add(progress_line(progress));
    call.reply.add(result);
    co_return Status();
  };
  co_return co_await call.with_progress(run(), [&] { return progress_line(progress); });
}

Task<Result<Imported>> import_argument(Call& call, TreeProgress& progress) {
  TreeImport order{.path = without_last_slashes(call.arguments[0]),
                   .with_hidden = call.options.flag("hidden"),
                   .with_private = call.options.flag("private")};
  CO_TRY(order.options, import_options_of(call.options));
  co_return co_await import_cluster_tree(call.blocks, call.caller, std::move(order), progress);
}

Task<Result<json::object>> add_cluster_tree(Call& call, TreeProgress& progress) {
  CO_TRY_STATUS(check_pin_name(call.options.text("pin-name")));
  CO_TRY(const Imported root, co_await import_argument(call, progress));
  std::vector<NewPin> pins;
  if (call.options.flag("pin", true)) pins.push_back({.cid = root.cid, .name = call.options.text("pin-name")});
  CO_TRY_STATUS(co_await call.finish(std::move(pins)));
  co_return json::object{{"Hash", call.cids.text(root.cid)}, {"Size", root.tsize}};
}

Task<Result<json::object>> commit_cluster_tree(Call& call, TreeProgress& progress) {
  const std::string key = call.options.text("key", without_last_slashes(call.arguments[0]));
  CO_TRY_STATUS(co_await check_commit(call.store, call.caller, key));
  CO_TRY(const Imported tree, co_await import_argument(call, progress));
  const Commit order{.key = key,
                     .tree = tree.cid,
                     .message = call.options.text("message"),
                     .with_hidden = call.options.flag("hidden")};
  CO_TRY(const Committed done, co_await commit(call.blocks, call.caller, order));
  co_return json::object{{"Version", call.cids.text(done.version.cid)},
                         {"Tree", call.cids.text(done.version.tree)},
                         {"Parent", text_or_null(call.cids, done.version.parent)},
                         {"Name", done.name.cid().text(Multibase::base36)},
                         {"Key", key},
                         {"IsNew", done.is_new}};
}

/// What the version has at a path that is empty or begins with a slash.
Task<Result<std::optional<Cid>>> find_in(Call& call, Version version, std::string below) {
  CO_TRY(std::vector<std::string> segments, split_path(below));
  const Result<ResolvedPath> found = co_await resolve_path(call.blocks, {.root = version.tree, .segments = segments});
  if (found) co_return found->cid;
  if (is_missing_link(found.error())) co_return std::nullopt;
  co_return fail(found.error());
}

/// Whether the error says only that a text names no version.
bool is_no_version(const Error& error) {
  return error.code == ErrorCode::not_found || error.code == ErrorCode::invalid_argument;
}

/// The tree of a revision, or else what an IPFS path, a CID or a path in a version leads to.
Task<Result<Cid>> find_tree(Call& call, std::string text) {
  if (text.starts_with("/ipns/")) co_return co_await call.resolve_cid(text);
  const Result<Version> version = co_await find_version(call.blocks, without_last_slashes(text));
  if (version) co_return version->tree;
  if (!is_no_version(version.error())) co_return fail(version.error());
  if (ContentPath::parse(text)) co_return co_await call.resolve_file(text);
  const Result<CommittedPath> path = co_await find_committed_path(call.blocks, text);
  if (!path) co_return fail(version.error());
  co_return co_await call.resolve_cid(fmt::format("/ipfs/{}{}", path->version.tree, path->below));
}

/// Its error is that of the whole text as a revision.
Task<Result<CommittedPath>> find_revision(Call& call, std::string text) {
  text = without_last_slashes(std::move(text));
  const Result<Version> whole = co_await find_version(call.blocks, text);
  if (whole) co_return CommittedPath{.version = *whole, .below = ""};
  Result<CommittedPath> path = co_await find_committed_path(call.blocks, text);
  co_return path ? path : fail(whole.error());
}

/// The latest version of the target decides, or else that of the source. Without either, no such name is tracked.
Task<Result<TrackedHidden>> tracked_in_checkout(Call& call) {
  if (call.options.flag("hidden") || !call.options.flag("replace")) co_return TrackedHidden();
  // Peers are not asked for a history that was collected.
  RequestBlocks stored(call.repository, Reach::cluster);
  Result<CommittedPath> latest = co_await find_latest_path(stored, without_last_slashes(call.arguments[1]));
  if (!latest && is_no_version(latest.error()))
    latest = co_await find_latest_path(stored, without_last_slashes(call.arguments[0]));
  if (!latest && is_no_version(latest.error())) co_return TrackedHidden{.all = false};
  CO_TRY_STATUS(latest);
  if (latest->version.with_hidden) co_return TrackedHidden{.all = *latest->version.with_hidden};
  CO_TRY(std::optional<Cid> tree, co_await find_in(call, latest->version, latest->below));
  co_return TrackedHidden{.all = false, .tree = std::move(tree)};
}

void add_paths(json::object& line, const std::string& name, const std::vector<std::string>& paths) {
  constexpr size_t named_paths_max = 100;
  if (paths.empty()) return;
  line[name + "Count"] = paths.size();
  json::array& named = line[name].emplace_array();
  for (size_t i = 0; i < std::min(paths.size(), named_paths_max); ++i) named.emplace_back(paths[i]);
}

Task<Result<json::object>> check_out(Call& call, TreeProgress& progress) {
  CO_TRY(const Cid tree, co_await find_tree(call, call.arguments[0]));
  TreeExport order{
      .root = tree, .path = without_last_slashes(call.arguments[1]), .replaces = call.options.flag("replace")};
  CO_TRY(order.tracked, co_await tracked_in_checkout(call));
  CO_TRY(const Exported done, co_await export_cluster_tree(call.blocks, call.caller, std::move(order), progress));
  json::object line{{"Tree", call.cids.text(tree)}, {"Files", progress.files}, {"Bytes", progress.bytes}};
  add_paths(line, "Removed", done.removed);
  add_paths(line, "Kept", done.kept);
  co_return line;
}

/// What the version and its parent have at the path.
Task<Result<TreeChange>> change_at(Call& call, Version version, std::string below) {
  TreeChange change{.path = below.empty() ? "" : below.substr(1)};
  CO_TRY(change.after, co_await find_in(call, version, below));
  if (!version.parent) co_return change;
  CO_TRY(const Version parent, co_await read_version(call.blocks, *version.parent));
  CO_TRY(change.before, co_await find_in(call, parent, below));
  co_return change;
}

Task<Status> list_versions(Call& call) {
  call.reply.end_with_error_line();
  const int64_t wanted = call.options.number("max", INT64_MAX);
  if (wanted < 1) co_return fail(ErrorCode::invalid_argument, "max must be greater than 0");
  CO_TRY(auto start, co_await find_revision(call, call.arguments[0]));
  auto& [version, below] = start;
  for (int64_t sent = 0;;) {
    bool is_shown = below.empty();
    if (!is_shown) {
      CO_TRY(const TreeChange change, co_await change_at(call, version, below));
      is_shown = change.before != change.after;
    }
    json::object line{{"Version", call.cids.text(version.cid)},
                      {"Tree", call.cids.text(version.tree)},
                      {"Parent", text_or_null(call.cids, version.parent)},
                      {"Message", version.message},
                      {"Author", version.author},
                      {"Time", to_rfc3339(version.time)}};
    if (is_shown) CO_TRY_STATUS(co_await call.reply.send(std::move(line)));
    sent += is_shown;
    if (sent == 0 && !version.parent) co_return fail(ErrorCode::not_found, "no version has {}", call.arguments[0]);
    if (sent == wanted || !version.parent) co_return Status();
    CO_TRY(version, co_await read_version(call.blocks, *version.parent));
  }
}

const char* word_for(TreeChange::Kind kind) {
  if (kind == TreeChange::Kind::changed) return "changed";
  return kind == TreeChange::Kind::added ? "added" : "removed";
}

Task<Status> send_change(Call& call, TreeChange change) {
  return call.reply.send({{"Change", word_for(change.kind())},
                          {"Path", change.path},
                          {"Before", text_or_null(call.cids, change.before)},
                          {"After", text_or_null(call.cids, change.after)}});
}

Task<Status> list_changes(Call& call) {
  call.reply.end_with_error_line();
  // A first version is compared with an empty directory, which this CID holds in itself.
  const Cid nothing{.codec = codec::dag_pb,
                    .hash = {.function = hash_function::identity, .digest = "\x0a\x02\x08\x01"}};
  TreeChange top;
  if (call.arguments.size() == 2) {
    CO_TRY(top.before, co_await find_tree(call, call.arguments[0]));
    CO_TRY(top.after, co_await find_tree(call, call.arguments[1]));
  } else {
    CO_TRY(const CommittedPath path, co_await find_revision(call, call.arguments[0]));
    CO_TRY(top, co_await change_at(call, path.version, path.below));
  }
  if (!top.before && !top.after) co_return fail(ErrorCode::not_found, "the version has no {}", top.path);
  if (!top.after) co_return co_await send_change(call, top);
  for (TreeDiff diff(call.blocks, top.before.value_or(nothing), *top.after);;) {
    CO_TRY(std::optional<TreeChange> change, co_await diff.next());
    if (!change) co_return Status();
    if (change->path.empty() && change->before == nothing) change->before.reset();
    change->path = change->path.empty() ? top.path : join_path(top.path, change->path);
    CO_TRY_STATUS(co_await send_change(call, std::move(*change)));
  }
}

Task<Result<json::object>> list_uncommitted(Call& call, TreeProgress& progress) {
  const std::string path = without_last_slashes(call.arguments[0]);
  const std::string revision = call.options.text("key", path);
  CO_TRY(const Cid tree, co_await find_tree(call, revision));
  const Result<CommittedPath> committed = co_await find_revision(call, revision);
  if (!committed && !is_no_version(committed.error())) co_return fail(committed.error());
  const TrackedHidden tracked{.all = !committed || committed->version.with_hidden.value_or(true)};
  CO_TRY(const auto changes, co_await compare_cluster_tree(call.blocks, call.caller, tree, path, tracked, progress));
  for (const ClusterChange& change : changes)
    call.reply.add({{"Change", word_for(change.kind)}, {"Path", change.path}});
  co_return json::object{{"Tree", call.cids.text(tree)}, {"Changes", changes.size()}};
}

Task<Status> prune_versions(Call& call) {
  const auto kept = static_cast<uint64_t>(call.options.number("keep"));
  CO_TRY(const Pruned pruned, co_await prune(call.blocks, call.caller, without_last_slashes(call.arguments[0]), kept));
  call.reply.add(
      {{"Version", call.cids.text(pruned.latest)}, {"Kept", pruned.kept}, {"HasDropped", pruned.has_dropped}});
  co_return Status();
}

Task<Status> list_names(Call& call) {
  call.reply.end_with_error_line();
  CO_TRY(const std::vector<SigningKey> keys, co_await list_keys(call.store));
  for (const SigningKey& key : keys) {
    CO_TRY(const proto::Name stored, co_await stored_name(call.store, key.id));
    json::object line{{"Key", key.name},
                      {"Name", key.id.cid().text(Multibase::base36)},
                      {"Value", nullptr},
                      {"Sequence", nullptr},
                      {"Expires", nullptr}};
    if (!stored.record().empty()) {
      CO_TRY(const IpnsRecord record, decode_record(stored.record()));
      line["Value"] = record.value;
      line["Sequence"] = record.sequence;
      line["Expires"] = to_rfc3339(record.valid_until);
    }
    CO_TRY_STATUS(co_await call.reply.send(std::move(line)));
  }
  co_return Status();
}

Task<Status> list_peers(Call& call) {
  for (const ClusterPeer& peer : co_await call.repository.peers.all()) {
    json::array nodes;
    for (const std::string& node : peer.nodes) nodes.emplace_back(node);
    call.reply.add({{"Peer", peer.id.text()},
                    {"Address", peer.address.text()},
                    {"Agent", peer.agent},
                    {"Nodes", nodes},
                    {"SentBytes", peer.sent_bytes},
                    {"ReceivedBytes", peer.received_bytes}});
  }
  co_return Status();
}

}  // namespace

std::span<const Command> version_commands() {
  static constexpr Command commands[] = {
      {.name = "asterism/add",
       .run = with_tree_progress<add_cluster_tree>,
       .needs = Permission::write,
       .required = "path",
       .syntax = {.flags = "hidden,H private pin",
                  .texts = "pin-name",
                  .ignored = "progress,p recursive,r",
                  .unsupported = "only-hash,n wrap-with-directory,w"},
       .imports = true,
       .reach = Reach::cluster},
      {.name = "asterism/commit",
       .run = with_tree_progress<commit_cluster_tree>,
       .needs = Permission::write,
       .required = "path",
       .syntax = {.flags = "hidden,H private", .texts = "message,m key,k", .ignored = "progress,p recursive,r"},
       .imports = true,
       .reach = Reach::cluster},
      {.name = "asterism/checkout",
       .run = with_tree_progress<check_out>,
       .needs = Permission::read,
       .required = "revision",
       .arguments_min = 2,
       .syntax = {.flags = "replace hidden,H", .ignored = "progress,p"}},
      {.name = "asterism/log",
       .run = list_versions,
       .needs = Permission::read,
       .required = "revision",
       .syntax = {.numbers = "max"}},
      {.name = "asterism/diff",
       .run = list_changes,
       .needs = Permission::read,
       .required = "revision",
       .arguments_max = 2},
      {.name = "asterism/status",
       .run = with_tree_progress<list_uncommitted>,
       .needs = Permission::read,
       .required = "path",
       .syntax = {.texts = "key,k"},
       .reach = Reach::cluster},
      {.name = "asterism/prune",
       .run = prune_versions,
       .needs = Permission::write,
       .required = "path",
       .syntax = {.numbers = "keep"},
       .reach = Reach::cluster},
      {.name = "asterism/names", .run = list_names, .needs = Permission::read},
      {.name = "asterism/peers", .run = list_peers, .needs = Permission::read},
  };
  return commands;
}

}  // namespace asterism::content::rpc
