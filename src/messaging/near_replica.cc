#include "messaging/near_replica.h"

namespace asterism::messaging {

/// A follower keeps up while it lacks no more than a leader sends without waiting.
constexpr uint64_t follower_lag_bytes_max = raft::Config().max_inflight_bytes;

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
  const raft::Raft& raft = member.host.raft(group);
  NodeId nearest = raft.id();
  for (const raft::Raft::PeerStatus& peer : raft.progress()) {
    if (distance_of(peer.node) >= distance_of(nearest)) continue;
    if (!member.liveness.up(peer.node) || peer.recovering || !raft.configuration().is_voter(peer.node)) continue;
    if (member.liveness.groups_of(peer.node) != Liveness::Groups::running) continue;
    if (member.host.bytes_behind(group, peer.match) <= follower_lag_bytes_max) nearest = peer.node;
  }
  return nearest != raft.id() ? nearest : NodeId{};
}

bool follows_live_leader(const Member& member, ShardId group) {
  const raft::Host& host = member.host;
  if (host.stopped() || !host.has_group(group) || host.raft(group).recovering() || host.is_damaged(group)) return false;
  const NodeId leader = host.leader(group);
  return leader && member.liveness.up(leader);
}

}  // namespace asterism::messaging
