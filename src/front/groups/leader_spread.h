// Gives every node one of a set's groups to lead. The metadata evens out the leaders of all services together. Pure.
#pragma once

#include "engine/cluster/group_map.h"

namespace asterism::group_set {

/// Each member that leads none of the groups gets one from a member that leads several. If it has a replica of the
/// group, the two swap roles; otherwise it replaces the leader's replica. Leadership stays in its datacenter, and
/// assigned groups stay as they are. No group may be moving.
std::vector<GroupPlacement> spread_leaders(std::vector<const GroupInfo*> groups, const NodePlaces& members);

}  // namespace asterism::group_set
