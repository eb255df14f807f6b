// Groups whose replicas cost far more to move than their bytes, because each has a server beside it. A node that joins
// takes a heavy group only from a node that has at least two more of them. Load never moves one.
#pragma once

#include "engine/cluster/group_map.h"

namespace asterism {

/// Declares the groups of a scope whose numbers are below `count`. Define it as a constant at namespace scope: all
/// nodes must know it before they apply the metadata log, and a change needs a feature level.
struct HeavyGroups {
  HeavyGroups(std::string_view scope, uint32_t count);
};

bool is_heavy(const GroupInfo& group);

}  // namespace asterism
