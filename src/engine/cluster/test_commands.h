// Commands of the section "cluster" that concern one node, for tests.
#pragma once

#include "engine/cluster/cluster_state.h"

namespace asterism {

inline Bytes add_node_command(const NodeInfo& node, NodeId replaces = {}) {
  return ClusterState::change_members_command({.comes = {{node, replaces}}});
}

inline Bytes remove_node_command(NodeId node, bool dead = false) {
  return ClusterState::change_members_command({.leaves = {node}, .dead = dead});
}

}  // namespace asterism
