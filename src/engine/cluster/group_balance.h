// Which groups are hot, and which should get other leaders or replicas so that the nodes are equally busy. Pure.
#pragma once

#include <map>
#include <vector>

#include "engine/cluster/group_map.h"

namespace asterism {

/// The part of a processor that each group takes on its leader. Idle groups may be missing.
using GroupLoads = std::map<ShardId, double>;

/// No group is hot, and nothing is balanced, while a node's groups take less.
inline constexpr double busy_load = 0.03;

/// Those that take four times as much as the other groups of their scope on average.
std::vector<ShardId> hot_groups(const GroupMap& groups, const GroupLoads& loads, double busy = busy_load);

/// One step: other leaders for any number of groups, or else another node for one replica. Empty if the nodes are even
/// enough, or no step helps. Groups that an operator has assigned stay, and nothing is done while a group moves.
std::vector<GroupPlacement> balance_groups(const GroupMap& groups, const NodePlaces& members, const GroupLoads& loads,
                                           double busy = busy_load);

}  // namespace asterism
