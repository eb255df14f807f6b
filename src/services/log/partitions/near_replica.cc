#include "services/log/partitions/near_replica.h"

namespace asterism::log {

Distance distance_to_client(const NodePlace& place, std::string_view client_rack) {
  const size_t slash = client_rack.find('/');
  if (client_rack.substr(0, slash) != place.datacenter)
    return !client_rack.empty() && client_rack == place.rack ? Distance::same_rack : Distance::elsewhere;
  const bool names_rack = slash != std::string_view::npos && client_rack.substr(slash + 1) == place.rack;
  return names_rack ? Distance::same_rack : Distance::same_datacenter;
}

NodeId nearer_follower(const Member& member, ShardId group, std::string_view client_rack) {
  const auto distance_of = [&](NodeId node) {
    const NodeInfo* info = member.cluster.node(node);
    return info != nullptr ? distance_to_client(info->place, client_rack) : Distance::elsewhere;
  };
  NodeId nearest = member.options.self;
  for (const NodeId voter : member.local_groups.voters_that_keep_up(group)) {
    const bool runs = member.liveness.up(voter) && member.liveness.groups_of(voter) == Liveness::Groups::running;
    if (runs && distance_of(voter) < distance_of(nearest)) nearest = voter;
  }
  return nearest != member.options.self ? nearest : NodeId{};
}

bool follows_live_leader(const Member& member, ShardId group) {
  const group::LocalGroups& groups = member.local_groups;
  if (groups.stopped() || !groups.has_group(group) || !groups.is_intact(group)) return false;
  const NodeId leader = groups.leader(group);
  return leader && member.liveness.up(leader);
}

}  // namespace asterism::log
