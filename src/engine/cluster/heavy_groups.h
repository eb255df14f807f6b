// Groups whose replicas cost far more to move than their size suggests, because each runs a server. A joining node
// takes a heavy group only from a node that has at least two more of them. Load balancing never moves a heavy group.
#pragma once

#include "engine/cluster/group_map.h"

namespace asterism {

/// Declares a scope's groups with numbers below `count` as heavy. Define it as a constant at namespace scope: all nodes
/// must know it before they apply the metadata log, and a change needs a feature level.
struct HeavyGroups {
  HeavyGroups(std::string_view scope, uint32_t count);
};

bool is_heavy(const GroupInfo& group);

}  // namespace asterism
