// A snapshot of all nodes: the requests to each node, and their rollback.
#include "services/tables/service/snapshots.h"

#include <algorithm>
#include <boost/json.hpp>

#include "engine/runtime/task_group.h"
#include "front/http/json_members.h"
#include "front/service/request_parts.h"

namespace asterism {

/// What a node does of a snapshot, asked and answered in JSON: take, keep, drop, list. The number lies in the node's
/// range.
constexpr RpcMethod snapshot_method = 904;

namespace {

constexpr Duration barrier_limit = 10s, snapshot_ask_limit = 30s;

/// Set for as long as it lives.
struct Flag {
  explicit Flag(bool& to) : set(to) { set = true; }
  ~Flag() { set = false; }
  bool& set;
};

}  // namespace

/// What one node answered; an error before it does.
struct Snapshots::Asked {
  NodeId node;
  bool done = false;
  Result<boost::json::object> answer = fail(ErrorCode::timeout, "it did not answer in time");
};

Snapshots::Snapshots(const NodeConfig& config, MemberPorts ports, Rpc& rpc, MetadataService& metadata,
                     const ClusterState& cluster, const tables::Schema& schema, Liveness& liveness,
                     KeyValueStore& store, tables::Replica& replica, Log log)
    : config_(config),
      ports_(ports),
      rpc_(rpc),
      metadata_(metadata),
      cluster_(cluster),
      schema_(schema),
      liveness_(liveness),
      store_(store),
      replica_(replica),
      log_(std::move(log)) {
  rpc.handle(snapshot_method, [this](RpcRequest request) { return serve(std::move(request)); });
  liveness.on_change([this](NodeId, bool) { news_.wake_all(); });
}

std::vector<NodeId> Snapshots::members() const {
  std::vector<NodeId> out;
  for (const auto& [id, node] : cluster_.nodes()) out.push_back(id);
  return out;
}

/// "n2 and n3", of those that are down; "" where none is.
std::string Snapshots::down_words(const std::vector<NodeId>& nodes) const {
  std::string words;
  for (NodeId node : nodes)
    if (node != config_.id && !liveness_.up(node)) words += (words.empty() ? "" : " and ") + cluster_.name_of(node);
  return words;
}

Task<void> Snapshots::ask(Asked& asked, Bytes request, Instant deadline) {
  auto reply = co_await rpc_.call(asked.node, snapshot_method, std::move(request), deadline);
  asked.done = true;
  news_.wake_all();
  if (!reply) {
    asked.answer = fail(reply.error());
    co_return;
  }
  auto value = parse_json_object(*reply);
  if (!value)
    asked.answer = fail(ErrorCode::corrupt, "its answer is malformed");
  else
    asked.answer = std::move(*value);
}

/// A node that is found down meanwhile is waited for no more.
Task<std::vector<Snapshots::Asked>> Snapshots::ask_all(const std::vector<NodeId>& nodes, boost::json::object request,
                                                       Instant deadline) {
  std::vector<Asked> all;
  for (NodeId node : nodes) all.emplace_back().node = node;
  const Bytes payload = boost::json::serialize(request);
  TaskGroup asking(ports_.executor);
  for (Asked& asked : all) asking.spawn(ask(asked, payload, deadline));
  const auto waits = [&](Asked& asked) {
    if (asked.done) return false;
    if (asked.node == config_.id || liveness_.up(asked.node)) return true;
    asked.answer = fail(ErrorCode::unavailable, "it is down");
    return false;
  };
  // Each call ends by the deadline.
  while (std::ranges::count_if(all, waits) > 0) co_await news_.wait();
  asking.cancel();
  co_return all;
}

/// Where the shards lie, as far as a snapshot has to know: while they stay, every row is on a quorum of its replicas.
static std::vector<std::pair<ShardId, Epoch>> epochs_of(const ClusterState& cluster) {
  std::vector<std::pair<ShardId, Epoch>> out;
  for (const auto& [id, shard] : cluster.shards()) out.emplace_back(id, shard.epoch);
  return out;
}

Status Snapshots::check_still(const std::vector<NodeId>& nodes) const {
  if (cluster_.change())
    return fail(ErrorCode::unavailable,
                "nodes join or leave, and shards move: try again when asterism status shows no change any more");
  if (cluster_.moving() > 0)
    return fail(ErrorCode::unavailable,
                "shards move to other replicas: try again when asterism shards shows no move any more");
  if (const std::string down = down_words(nodes); !down.empty())
    return fail(ErrorCode::unavailable,
                "{} is down, and a snapshot is of all nodes: bring it back with asterism node start, or remove it from "
                "the cluster with asterism node remove",
                down);
  return {};
}

Task<Status> Snapshots::undo(const std::vector<NodeId>& nodes, const std::string& name, const std::string& id,
                             Error why) {
  const boost::json::object request{{"do", "drop"}, {"name", name}, {"id", id}};
  std::vector<std::string> left;
  for (const Asked& asked : co_await ask_all(nodes, request, ports_.executor.now() + snapshot_ask_limit))
    if (!asked.answer) left.push_back(cluster_.name_of(asked.node));
  if (left.empty()) {
    why.message += "; nothing was kept";
  } else {
    why.message += fmt::format("; {} may keep a part of it, which asterism snapshot delete {} removes",
                               fmt::join(left, " and "), name);
  }
  log_.warning("snapshot {} was not made: {}", name, why.message);
  co_return fail(std::move(why));
}

/// The first thing that went wrong, with the node's name.
template <class All>
static std::optional<Error> first_error(const All& all, const ClusterState& cluster) {
  for (const auto& asked : all)
    if (!asked.answer)
      return Error{asked.answer.error().code,
                   fmt::format("{}: {}", cluster.name_of(asked.node), asked.answer.error().message)};
  return std::nullopt;
}

Task<Result<boost::json::object>> Snapshots::create(std::string name) {
  if (!is_snapshot_name(name))
    co_return fail(
        ErrorCode::invalid_argument,
        "a snapshot's name has 1 to 64 letters, digits, '.', '_' and '-', and begins with a letter or digit");
  if (creating_) co_return fail(ErrorCode::already_exists, "another snapshot is being made by way of this node");
  const Flag creating(creating_);
  // What this node does not know of the schema, others must not miss in the copy.
  CO_TRY_STATUS(co_await metadata_.barrier(ports_.executor.now() + barrier_limit));
  const std::vector<NodeId> nodes = members();
  CO_TRY_STATUS(check_still(nodes));
  const auto epochs = epochs_of(cluster_);
  std::vector<std::string> names;
  for (NodeId node : nodes) names.push_back(cluster_.name_of(node));
  const std::string id = fmt::format("{:016x}", ports_.random.next());
  const int64_t taken_us = ports_.clock.wall_now().us;

  const auto taken = co_await ask_all(nodes,
                                      {{"do", "take"},
                                       {"name", name},
                                       {"id", id},
                                       {"taken_us", taken_us},
                                       {"applied", static_cast<int64_t>(metadata_.applied_index())},
                                       {"nodes", boost::json::value_from(names)}},
                                      ports_.executor.now() + take_limit);
  if (auto error = first_error(taken, cluster_)) co_return fail((co_await undo(nodes, name, id, *error)).error());
  for (const auto& [shard, epoch] : epochs) {
    const Shard* now = cluster_.shard(shard);
    if (now == nullptr || (now->epoch == epoch && !now->moving())) continue;
    Error moved{ErrorCode::unavailable, "shards began to move while it was made: try again when they are at rest"};
    co_return fail((co_await undo(nodes, name, id, std::move(moved))).error());
  }
  const auto kept =
      co_await ask_all(nodes, {{"do", "keep"}, {"name", name}, {"id", id}}, ports_.executor.now() + snapshot_ask_limit);
  if (auto error = first_error(kept, cluster_)) co_return fail((co_await undo(nodes, name, id, *error)).error());

  boost::json::array parts;
  for (const Asked& asked : taken)
    parts.push_back({{"node", cluster_.name_of(asked.node)},
                     {"machine_name", cluster_.machine_name(asked.node)},
                     {"bytes", integer_member(*asked.answer, "bytes")},
                     {"files", integer_member(*asked.answer, "files")},
                     {"ms", integer_member(*asked.answer, "ms")},
                     {"folder", exact_text_member(*asked.answer, "folder")}});
  LeftOut left_out;
  for (const Asked& asked : taken) left_out.merge(left_out_in(*asked.answer));
  co_return boost::json::object{{"name", name},
                                {"id", id},
                                {"taken_us", taken_us},
                                {"nodes", std::move(parts)},
                                {"left_out", boost::json::value_from(left_out)}};
}

Task<Result<boost::json::object>> Snapshots::list() {
  struct Found {
    std::string id;
    int64_t taken_us = 0, bytes = 0;
    std::vector<std::string> nodes, wanted;
    std::string error;
  };
  std::map<std::string, Found> found;
  std::vector<std::string> down;
  for (const Asked& asked : co_await ask_all(members(), {{"do", "list"}}, ports_.executor.now() + snapshot_ask_limit)) {
    if (!asked.answer) {
      down.push_back(cluster_.name_of(asked.node));
      continue;
    }
    for (const boost::json::object& each : objects_in(*asked.answer, "snapshots")) {
      Found& of = found[exact_text_member(each, "name")];
      if (const std::string error = exact_text_member(each, "error"); !error.empty()) {
        of.error = fmt::format("{}: {}", cluster_.name_of(asked.node), error);
        continue;
      }
      of.id = exact_text_member(each, "id");
      of.taken_us = integer_member(each, "taken_us");
      of.bytes += integer_member(each, "bytes");
      of.nodes.push_back(cluster_.name_of(asked.node));
      of.wanted = strings_member(each, "nodes");
    }
  }
  boost::json::array all;
  for (const auto& [name, of] : found) {
    std::vector<std::string> missing;
    for (const std::string& node : of.wanted)
      if (std::ranges::find(of.nodes, node) == of.nodes.end()) missing.push_back(node);
    all.push_back({{"name", name},
                   {"id", of.id},
                   {"taken_us", of.taken_us},
                   {"bytes", of.bytes},
                   {"nodes", boost::json::value_from(of.nodes)},
                   {"missing", boost::json::value_from(missing)},
                   {"error", of.error}});
  }
  boost::json::object machine_names;
  for (const auto& [id, node] : cluster_.nodes()) machine_names[node.name] = cluster_.machine_name(id);
  co_return boost::json::object{{"snapshots", std::move(all)},
                                {"down", boost::json::value_from(down)},
                                {"machine_names", std::move(machine_names)}};
}

Task<Status> Snapshots::remove(std::string name) {
  if (!is_snapshot_name(name)) co_return fail(ErrorCode::invalid_argument, "that is no name of a snapshot");
  bool any = false;
  std::string left;
  const auto answers =
      co_await ask_all(members(), {{"do", "drop"}, {"name", name}}, ports_.executor.now() + 4 * snapshot_ask_limit);
  for (const Asked& asked : answers) {
    if (asked.answer)
      any |= integer_member(*asked.answer, "dropped") > 0;
    else
      left += fmt::format("{}{} ({})", left.empty() ? "" : ", ", cluster_.name_of(asked.node),
                          asked.answer.error().message);
  }
  if (!left.empty())
    co_return fail(ErrorCode::unavailable,
                   "the data of {} stays on {}: give the command again when it is up; the other nodes deleted it", name,
                   left);
  if (!any) co_return fail(ErrorCode::not_found, "no node has a snapshot {}: asterism snapshot list shows all", name);
  co_return Status{};
}

}  // namespace asterism
