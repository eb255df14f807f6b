// Chooses the nodes of a group that needs a given number of replicas in each datacenter. Pure.
#pragma once

#include "engine/cluster/group_map.h"

namespace asterism {

/// Keeps as many of `nodes` as the quota allows, in their order, and adds what is missing: first from `former`, then by
/// rack and `rank`. Nodes that are `down` are dropped first and added last. A datacenter with too few machines gets
/// fewer.
std::vector<NodeId> fit_quota(const std::vector<NodeId>& nodes, const std::vector<NodeId>& former,
                              const GroupMap::Quota& quota, const NodePlaces& members, const std::vector<NodeId>& down,
                              const NodeRank& rank);

/// Returns those of `nodes` that are members in the datacenter, in their order.
std::vector<NodeId> nodes_in(const std::string& datacenter, std::vector<NodeId> nodes, const NodePlaces& members);

}  // namespace asterism
