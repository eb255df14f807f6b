// Changes of members in terms of machines: all nodes of a machine come or leave in one change.
#pragma once

#include "node/node.h"

namespace asterism {

/// The first node of the member or joining machine of that name. Errors: not_found; invalid_argument for a further
/// node.
Result<NodeId> find_machine(const ClusterState& cluster, const std::string& name);

struct MachineJoin {
  /// With `cores` nodes, whose ids follow its own.
  NodeConfig first;
  NodeId replaces{};  // a dead machine, which may have another number of nodes
  bool lose_data = false;
  /// It takes the ids that are free when the change begins, so that machines can join at the same time.
  bool any_id = false;
  std::optional<uint64_t> free_bytes{};  // of its disk
};

/// Begins the join, and returns the id of the first node. Errors: those of Node::change_members.
Task<Result<NodeId>> add_machine(Node& node, MachineJoin join, Instant deadline);

/// Has further nodes join until the machine of `first` has as many as its settings ask for. Returns all its further
/// nodes by their cores, members or not. Errors: unavailable until the first node is a member; those of
/// Node::change_members.
Task<Result<std::vector<NodeConfig>>> add_cores(Node& first, Instant deadline);

/// Errors: those of Node::change_members; without `lose_data`, those of Node::check_nothing_stays_on.
Task<Status> decommission_machine(Node& node, NodeId machine, bool lose_data, Instant deadline);
Task<Status> remove_dead_machine(Node& node, NodeId machine, bool lose_data, Instant deadline);
/// Node::give_up for each of its nodes.
Task<Status> give_up_machine(Node& node, NodeId machine, bool lose_data, Instant deadline);
/// Turns back the change of the machine, or the join of its new cores.
Task<Status> cancel_machine(Node& node, NodeId machine, Instant deadline);

}  // namespace asterism
