// Which replica of a partition serves a consumer that says where it is (`client.rack`, KIP-392).
#pragma once

#include <string_view>

#include "engine/cluster/member.h"

namespace asterism::log {

/// `client_rack` is the name of a datacenter, or "datacenter/rack". A rack's name alone, which is what Metadata tells
/// clients, matches nothing: as with Kafka's default, such a consumer stays with the leader.
Distance distance_to_client(const NodePlace& place, std::string_view client_rack);

/// On the leader: the follower that is nearer to the client than this node, and keeps up. 0 where there is none.
NodeId nearer_follower(const Member& member, ShardId group, std::string_view client_rack);

/// Whether this node's replica follows a leader that is up, so that it gets what is written.
bool follows_live_leader(const Member& member, ShardId group);

}  // namespace asterism::log
