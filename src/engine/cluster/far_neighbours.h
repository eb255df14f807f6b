// Finds the pairs of nodes for which bulk data needs to cross the link of a stretched cluster only once.
#pragma once

#include "engine/cluster/cluster_state.h"

namespace asterism {

/// Whether `a` and `b` are in one datacenter, and `sender` in another. All nodes of a stretched cluster can forward.
inline bool are_far_neighbours(const ClusterState& cluster, NodeId sender, NodeId a, NodeId b) {
  if (!cluster.stretch().is_on()) return false;
  const NodeInfo *own = cluster.node(sender), *one = cluster.node(a), *other = cluster.node(b);
  if (own == nullptr || one == nullptr || other == nullptr) return false;
  return one->place.datacenter == other->place.datacenter && one->place.datacenter != own->place.datacenter;
}

}  // namespace asterism
