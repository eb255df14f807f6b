#include "node/machine_changes.h"

#include <algorithm>

#include "front/config/further_nodes.h"
#include "node/member_requests.h"

namespace asterism {

Result<NodeId> find_machine(const ClusterState& cluster, const std::string& name) {
  for (const NodeInfo* node : cluster.all_nodes()) {
    if (node->name != name) continue;
    if (!node->place.machine) return node->id;
    return fail(ErrorCode::invalid_argument, "{} is one core of {}: name that machine", name,
                cluster.name_of(node->place.machine));
  }
  return fail(ErrorCode::not_found, "the cluster has no node {}", name);
}

/// Each new node takes the tokens of a dead one while there are any.
static Task<Status> propose_machine(Node& node, const MachineJoin& join, Instant deadline) {
  const NodeConfig& first = join.first;
  const std::vector<NodeId> dead = node.cluster().nodes_of_machine(join.replaces);
  MemberRequest request{.lose_data = join.lose_data};
  request.comes.push_back({joiner_of(first)});
  for (uint32_t core = 2; core <= first.cores; ++core)
    request.comes.push_back({joiner_of(further_node(first, core, NodeId{first.id.value + core - 1}))});
  for (size_t i = 0; i < dead.size(); ++i) {
    if (i < request.comes.size())
      request.comes[i].replaces = dead[i];
    else
      request.leaves.push_back(dead[i]);
  }
  request.dead = !dead.empty();
  co_return co_await node.change_members(std::move(request), deadline);
}

Task<Result<NodeId>> add_machine(Node& node, MachineJoin join, Instant deadline) {
  // The other half is for its share of what exists, and for growth.
  if (join.free_bytes && !join.replaces && !join.first.place.is_witness)
    CO_TRY_STATUS(co_await node.prepare_growth(*join.free_bytes / 2, deadline));
  while (true) {
    if (join.any_id) join.first.id = node.cluster().next_node();
    const Status begun = co_await propose_machine(node, join, deadline);
    if (begun) co_return join.first.id;
    const bool was_overtaken =
        begun.error().code == ErrorCode::already_exists && node.cluster().next_node() != join.first.id;
    if (!join.any_id || !was_overtaken) co_return fail(begun.error());
  }
}

Task<Result<std::vector<NodeConfig>>> add_cores(Node& first, Instant deadline) {
  CO_TRY_STATUS(co_await first.metadata().barrier(deadline));
  const ClusterState& cluster = first.cluster();
  const NodeConfig& config = first.config();
  if (!cluster.nodes().contains(config.id)) co_return fail(ErrorCode::unavailable, "{} is no member yet", config.name);
  while (true) {
    // Ids rise with the cores.
    const std::vector<NodeId> known = cluster.nodes_of_machine(config.id);
    const NodeId free_id = cluster.next_node();
    std::vector<NodeConfig> nodes;
    MemberRequest request;
    for (uint32_t core = 2; core <= config.cores; ++core) {
      const bool is_new = core > known.size();
      const NodeId id = is_new ? NodeId{free_id.value + static_cast<uint32_t>(request.comes.size())} : known[core - 1];
      nodes.push_back(further_node(config, core, id));
      if (is_new) request.comes.push_back({joiner_of(nodes.back())});
    }
    if (request.comes.empty()) co_return nodes;
    const Status begun = co_await first.change_members(std::move(request), deadline);
    if (begun) co_return nodes;
    const bool was_overtaken = begun.error().code == ErrorCode::already_exists && cluster.next_node() != free_id;
    if (!was_overtaken) co_return fail(begun.error());
  }
}

Task<Status> decommission_machine(Node& node, NodeId machine, bool lose_data, Instant deadline) {
  if (!lose_data) CO_TRY_STATUS(co_await node.check_nothing_stays_on(machine, deadline));
  co_return co_await node.change_members({.leaves = node.cluster().nodes_of_machine(machine)}, deadline);
}

Task<Status> remove_dead_machine(Node& node, NodeId machine, bool lose_data, Instant deadline) {
  return node.change_members({.leaves = node.cluster().nodes_of_machine(machine), .dead = true, .lose_data = lose_data},
                             deadline);
}

Task<Status> give_up_machine(Node& node, NodeId machine, bool lose_data, Instant deadline) {
  const std::vector<NodeId> nodes = node.cluster().nodes_of_machine(machine);
  for (const NodeId each : nodes) {
    // Giving up one node can end the change.
    if (each != machine && (!node.cluster().change() || node.cluster().node(each) == nullptr)) continue;
    CO_TRY_STATUS(co_await node.give_up(each, deadline, lose_data));
  }
  co_return Status();
}

Task<Status> cancel_machine(Node& node, NodeId machine, Instant deadline) {
  const auto& change = node.cluster().change();
  const std::vector<NodeId> nodes = node.cluster().nodes_of_machine(machine);
  const auto named = std::ranges::find_if(nodes, [&](NodeId each) { return change && change->concerns(each); });
  co_return co_await node.cancel_change(named != nodes.end() ? *named : machine, deadline);
}

}  // namespace asterism
