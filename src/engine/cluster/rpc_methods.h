// The RPC methods of this layer (1–99). The last release serves 5, so that number is not free.
#pragma once

#include "engine/cluster/rpc.h"

namespace asterism::rpc_method {

inline constexpr RpcMethod ping = 1;
inline constexpr RpcMethod raft = 2;  // one way: a batch of Raft messages
inline constexpr RpcMethod metadata_propose = 3;
inline constexpr RpcMethod metadata_wait = 4;    // answers once the index in the payload (varint) is applied
inline constexpr RpcMethod group_ask = 6;        // a question to its machine
inline constexpr RpcMethod group_digest = 7;     // a checksum of a replica's map
inline constexpr RpcMethod took_part = 8;        // founding.h
inline constexpr RpcMethod group_propose = 9;    // a command to the group that this node leads
inline constexpr RpcMethod group_survey = 10;    // group_survey.h
inline constexpr RpcMethod group_recover = 11;   // group_repair.h
inline constexpr RpcMethod group_loads = 12;     // group_load.h
inline constexpr RpcMethod gossip = 13;          // a ping with rumours: liveness.h
inline constexpr RpcMethod metadata_fetch = 14;  // metadata_relay.h, as the next two
inline constexpr RpcMethod metadata_barrier = 15;
inline constexpr RpcMethod metadata_wait_below = 16;
inline constexpr RpcMethod clock = 17;             // clock_watch.h
inline constexpr RpcMethod links = 18;             // link_watch.h
inline constexpr RpcMethod rescue_roll_call = 19;  // rescue.h, as the next one
inline constexpr RpcMethod rescue_shun = 20;
inline constexpr RpcMethod takeover_roll_call = 21;  // takeover.h, as the next one
inline constexpr RpcMethod takeover_elect = 22;

}  // namespace asterism::rpc_method
