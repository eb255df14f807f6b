// How the nodes find what stands in the way of stopping or wiping one of them (clearance.h).
#include <ranges>

#include "engine/cluster/verdict_watch.h"
#include "engine/runtime/timeout.h"
#include "node/node_parts.h"
#include "node/node_rpc.h"

namespace asterism {

using Effort = NodeData::Effort;

/// Of a call's time, its answer may take this much to travel.
constexpr Duration clearance_travel = 250ms;
/// Only the search for only copies needs a longer time.
constexpr Duration checkup_problems_limit = 3s;

/// The subject of a clearance is asked with this payload, and every other node with none.
constexpr BytesView is_subject_request = "subject";
/// A node that is about to be decommissioned is asked with this payload. The last release answers with all obstacles.
constexpr BytesView leaves_request = "leaves";

void Node::Parts::handle_clearance() {
  member->rpc.handle(rpc_method::node_obstacles, [this](RpcRequest request) -> Task<Result<Bytes>> {
    if (request.payload == leaves_request) {
      CO_TRY(const std::vector<Obstacle> immovable, co_await find_own_immovable_copies());
      co_return boost::json::serialize(obstacles_json(immovable));
    }
    const Effort effort = request.payload == is_subject_request ? Effort::thorough : Effort::quick;
    const std::vector<Obstacle> found = co_await find_own_obstacles(effort, request.deadline - clearance_travel);
    co_return boost::json::serialize(obstacles_json(found));
  });
}

Obstacle Node::Parts::lack_of(NodeId node, std::string service, std::string_view words, bool lasts) const {
  return {.kind = Obstacle::Kind::lack,
          .machine = member->cluster.machine_name(node),
          .service = std::move(service),
          .what = fmt::format("{} {}", member->cluster.name_of(node), words),
          .lasts = lasts};
}

Obstacle Node::Parts::only_copy_on(NodeId node, std::string service, std::string_view things, bool lasts) const {
  std::string machine = member->cluster.machine_name(node);
  std::string what = fmt::format("only {} has {}", machine, things);
  return {.kind = Obstacle::Kind::only_copy,
          .machine = std::move(machine),
          .service = std::move(service),
          .what = std::move(what),
          .lasts = lasts};
}

/// The replicas on this node that wait for a leader, and those on other nodes that this leader finds far behind. A
/// group with one replica makes no other node more or less needed.
std::vector<Obstacle> Node::Parts::find_lagging_replicas() const {
  const raft::Host& host = member->host;
  std::set<std::string> leaderless, damaged;
  std::map<NodeId, std::set<std::string>> behind;
  const auto look_at = [&](ShardId id, const std::string& scope) {
    if (host.is_damaged(id)) damaged.insert(scope);
    if (!host.leader(id)) leaderless.insert(scope);
    if (!host.is_leader(id)) return;
    const std::vector<NodeId> keep_up = host.voters_that_keep_up(id);
    for (const NodeId voter : host.raft(id).configuration().voters)
      if (voter != config.id && member->liveness.up(voter) && std::ranges::count(keep_up, voter) == 0)
        behind[voter].insert(scope);
  };
  if (host.is_leader(metadata_shard)) look_at(metadata_shard, "the metadata");
  for (const auto& [id, group] : member->cluster.groups().all()) {
    const bool is_new = !group.leader;  // and so has acknowledged nothing
    if (group.replicas.size() > 1 && !is_new && group.has_replica(config.id) && host.has_group(id))
      look_at(id, group.scope);
  }

  const Health names = health();
  std::vector<Obstacle> found;
  if (!damaged.empty())
    found.push_back(lack_of(config.id, "cluster", "has a damaged replica of " + names.list(damaged)));
  if (!leaderless.empty())
    found.push_back(lack_of(config.id, "cluster", "knows no leader of " + names.list(leaderless)));
  for (const auto& [node, scopes] : behind)
    found.push_back(lack_of(node, "cluster", "is catching up with " + names.list(scopes)));
  return found;
}

/// What this node must fetch or start before it is complete. A service that does not answer in time counts.
Task<std::vector<Obstacle>> Node::Parts::find_own_lacks(Instant deadline) {
  if (!member->keeper.has_begun_all())
    co_return std::vector{lack_of(config.id, "cluster", "is catching up with the metadata")};
  std::vector<Obstacle> found;
  if (lacks_rows) found.push_back(lack_of(config.id, "tables", "is copying its rows from the other replicas"));
  if (member->host.recovering()) found.push_back(lack_of(config.id, "cluster", recovering_words));
  for (const auto& [name, service] : services) {
    auto* data = dynamic_cast<NodeData*>(service.get());
    if (data == nullptr) continue;
    const auto lacks = co_await with_deadline(deadline, data->lacks(is_rebuilding()));
    if (!lacks) found.push_back(lack_of(config.id, name, "does not know yet whether it has all its data"));
    for (const NodeData::Lack& lack : lacks.value_or(std::vector<NodeData::Lack>()))
      found.push_back(lack_of(config.id, name, lack.what, lack.lasts));
  }
  co_return found;
}

Task<std::vector<Obstacle>> Node::Parts::find_own_only_copies(Effort effort, Instant deadline) {
  std::vector<Obstacle> found;
  if (const uint64_t hints = shard_service->repairs().hints_waiting; hints > 0 && effort == Effort::thorough)
    found.push_back(only_copy_on(config.id, "tables", fmt::format("hints for other replicas ({})", hints), false));
  const auto add_doubt = [&](const std::string& service, const std::string& why) {
    found.push_back(lack_of(config.id, service, "cannot tell whether it has data without a replica: " + why));
    found.back().kind = Obstacle::Kind::only_copy;
  };
  for (const auto& [name, service] : services) {
    auto* data = dynamic_cast<NodeData*>(service.get());
    if (data == nullptr) continue;
    const auto copies = co_await with_deadline(deadline, data->only_copies());
    if (!copies && effort == Effort::thorough) add_doubt(name, copies.error().message);
    for (const std::string& things : copies.value_or(std::vector<std::string>()))
      found.push_back(only_copy_on(config.id, name, things, true));
  }
  if (effort == Effort::quick) co_return found;
  for (const auto& [name, stranded] : co_await find_stranded({config.id}, effort, deadline)) {
    if (!stranded.things.empty()) found.push_back(only_copy_on(config.id, name, stranded.things, true));
    if (!stranded.doubt.empty()) add_doubt(name, stranded.doubt);
  }
  co_return found;
}

Task<Result<std::vector<Obstacle>>> Node::Parts::find_own_immovable_copies() {
  if (!serving) co_return fail(ErrorCode::unavailable, "it is starting");
  std::vector<Obstacle> found;
  for (const auto& [name, service] : services) {
    auto* data = dynamic_cast<NodeData*>(service.get());
    if (data == nullptr) continue;
    CO_TRY(const std::vector<std::string> copies, co_await data->immovable_copies());
    for (const std::string& things : copies) found.push_back(only_copy_on(config.id, name, things, true));
  }
  co_return found;
}

Task<Status> Node::check_nothing_stays_on(NodeId machine, Instant deadline) {
  std::vector<std::string> staying;
  for (const NodeId node : cluster().nodes_of_machine(machine)) {
    // A node that is still joining has had no clients, and the request to remove it gets its own answer.
    if (!cluster().nodes().contains(node)) continue;
    const Result<Bytes> answer = co_await rpc().call(node, rpc_method::node_obstacles, Bytes(leaves_request), deadline);
    if (!answer)
      co_return fail(ErrorCode::invalid_argument,
                     "{} cannot tell whether it has data that would not move: {}. Run this again when it serves, or "
                     "remove it if it is dead",
                     cluster().name_of(node), answer.error().message);
    CO_TRY(const std::vector<Obstacle> obstacles, parse_obstacles(*answer));
    for (const Obstacle& each : obstacles)
      if (each.kind == Obstacle::Kind::only_copy) staying.push_back(each.what);
  }
  if (staying.empty()) co_return Status();
  co_return fail(ErrorCode::invalid_argument,
                 "{}, which would not move. Make a backup, say --lose-data to go on, and then restore the backup",
                 fmt::join(staying, "; "));
}

Task<std::vector<Obstacle>> Node::Parts::find_own_obstacles(Effort effort, Instant deadline) {
  const NodeState now = state();
  Clearance found;
  if (now != NodeState::serving) {
    const bool passes = now == NodeState::starting || now == NodeState::rebuilding;
    found.add(lack_of(config.id, "cluster", fmt::format("is {}", to_string(now)), !passes));
  }
  if (is_asking_to_drain) found.add(lack_of(config.id, "cluster", "is about to be drained"));
  // A node that cannot be reached from here may still answer the node that asks.
  for (const NodeId node : member->cluster.nodes() | std::views::keys)
    if (!member->liveness.up(node)) found.add(lack_of(node, "cluster", down_words, true));
  if (const NodeInfo* witness = member->cluster.witness(); witness && !member->liveness.answers(witness->id))
    found.add(lack_of(witness->id, "cluster", down_words, true));

  // Otherwise an obstacle is listed already, and the services would wait in vain.
  const bool can_ask_groups = serving && !member->host.stopped() && health().metadata_has_majority();
  if (can_ask_groups) {
    for (Obstacle& each : find_lagging_replicas()) found.add(std::move(each));
    for (Obstacle& each : co_await find_own_lacks(deadline)) found.add(std::move(each));
    for (Obstacle& each : co_await find_own_only_copies(effort, deadline)) found.add(std::move(each));
  } else if (effort == Effort::thorough) {
    found.add(unknown_only_copies(config.id));
  }
  co_return found.obstacles;
}

Obstacle Node::Parts::unknown_only_copies(NodeId node) const {
  Obstacle unknown = lack_of(node, "cluster", "cannot tell now whether it has data without a replica");
  unknown.kind = Obstacle::Kind::only_copy;
  return unknown;
}

Task<std::vector<Obstacle>> Node::Parts::ask_obstacles(NodeId node, bool is_subject, Instant deadline) {
  std::vector<Obstacle> silent{lack_of(node, "cluster", down_words, true)};
  if (member->liveness.up(node)) {
    const Bytes request(is_subject ? is_subject_request : "");
    const Result<Bytes> answer = co_await member->rpc.call(node, rpc_method::node_obstacles, request, deadline);
    if (auto told = parse_obstacles(answer.value_or(""))) co_return std::move(*told);
    silent = {lack_of(node, "cluster", silent_words)};
  }
  if (is_subject) silent.push_back(unknown_only_copies(node));
  co_return silent;
}

/// Calls `visit` with the scope and the replicas of each shard and group.
void Node::Parts::visit_replica_sets(
    const Health& names, const std::function<void(const std::string&, const std::vector<NodeId>&)>& visit) const {
  for (const Shard& shard : member->cluster.shards() | std::views::values) visit(shard.scope, shard.replicas);
  for (const GroupInfo& group : member->cluster.groups().all() | std::views::values)
    if (!belongs_to_node(group, names)) visit(group.scope, group.replicas);
}

/// No waiting gives such data a majority, so it is no obstacle: two machines could never be restarted.
std::string Node::Parts::describe_outage(NodeId machine) const {
  const std::vector<NodeId> own = member->cluster.nodes_of_machine(machine);
  const auto needs_machine = [&](const std::vector<NodeId>& replicas) {
    const size_t here = std::ranges::count_if(replicas, [&](NodeId node) { return std::ranges::count(own, node) > 0; });
    return 2 * here >= replicas.size();
  };
  if (needs_machine(member->host.raft(metadata_shard).configuration().voters)) return "the cluster";
  const Health names = health();
  std::set<std::string> scopes;
  visit_replica_sets(names, [&](const std::string& scope, const std::vector<NodeId>& replicas) {
    if (needs_machine(replicas)) scopes.insert(scope);
  });
  return names.list(scopes);
}

/// The keyspaces and groups whose replicas all lie on this machine.
std::vector<Obstacle> Node::Parts::find_sole_replicas(NodeId machine) const {
  const ClusterState& cluster = member->cluster;
  const std::vector<NodeId> own = cluster.nodes_of_machine(machine);
  const auto is_own = [&](NodeId node) { return std::ranges::count(own, node) > 0; };
  if (std::ranges::all_of(cluster.nodes() | std::views::keys, is_own))
    return {only_copy_on(machine, "cluster", "the cluster's data", true)};
  const Health names = health();
  std::map<std::string, std::set<std::string>> scopes;  // by service
  visit_replica_sets(names, [&](const std::string& scope, const std::vector<NodeId>& replicas) {
    if (std::ranges::all_of(replicas, is_own)) scopes[names.name_of(scope).service].insert(scope);
  });
  std::vector<Obstacle> found;
  for (const auto& [service, sole] : scopes)
    found.push_back(only_copy_on(machine, service, "parts of " + names.list(sole), true));
  return found;
}

Task<Clearance> Node::Parts::survey_obstacles(NodeId subject, Instant deadline) {
  const ClusterState& cluster = member->cluster;
  const std::vector<NodeId> subjects = subject ? cluster.nodes_of_machine(subject) : std::vector<NodeId>();
  std::map<NodeId, std::vector<Obstacle>> answers;
  const auto ask = [&](NodeId node) -> Task<void> {
    answers[node] = co_await ask_obstacles(node, std::ranges::count(subjects, node) > 0, deadline);
  };
  TaskGroup asking(ports.executor);
  for (const NodeId node : cluster.nodes() | std::views::keys) asking.spawn(ask(node));
  co_await asking.join();

  Clearance clearance;
  for (const std::vector<Obstacle>& told : answers | std::views::values)
    for (const Obstacle& each : told) clearance.add(each);
  if (subject)
    for (Obstacle& each : find_sole_replicas(subject)) clearance.add(std::move(each));
  co_return clearance;
}

/// The one machine that has a full disk, or else nothing. Replicas wait for it, and to stop it is the way to a new
/// disk.
static std::string only_full_machine(const ClusterState& cluster, const VerdictWatch& verdicts) {
  std::set<std::string> full;
  for (const auto& [node, verdict] : verdicts.sick_nodes())
    if (verdict.ailment == Ailment::full_disk) full.insert(cluster.machine_name(node));
  return full.size() == 1 ? *full.begin() : std::string();
}

Task<Node::Checkup> Node::check_up(NodeId subject, Instant deadline) {
  Checkup found;
  const auto survey = [&]() -> Task<void> { found.clearance = co_await parts_->survey_obstacles(subject, deadline); };
  TaskGroup surveying(parts_->ports.executor);
  surveying.spawn(survey());
  found.problems = co_await find_problems(std::min(deadline, parts_->ports.executor.now() + checkup_problems_limit));
  co_await surveying.join();
  const std::string full = only_full_machine(cluster(), verdict_watch());
  for (const Problem& problem : found.problems)
    if (problem.missing > 0) found.clearance.add({.machine = full, .service = problem.service, .what = problem.what});
  if (subject) found.outage = parts_->describe_outage(subject);
  co_return found;
}

/// The rows of a node that has lost its disk are back. It waits for all else that comes by itself.
Task<void> Node::Parts::refill() {
  constexpr Duration look_every = 200ms, look_limit = 10s;
  while (true) {
    const std::vector<Obstacle> lacks = co_await find_own_lacks(ports.executor.now() + look_limit);
    if (std::ranges::all_of(lacks, &Obstacle::lasts) && co_await clear_mark(ports.disk, refilling_mark)) break;
    co_await sleep_for(look_every);
  }
  refilling = false;
  log.info("it has all its replicas again");
}

}  // namespace asterism
