// The RPC methods of this layer (900–999).
#pragma once

#include "engine/cluster/rpc.h"

namespace asterism::rpc_method {

/// Answers Node::load() as JSON text.
inline constexpr RpcMethod node_load = 900;
/// Answers "yes" where the node has the key of the authority that signs nodes, else nothing.
inline constexpr RpcMethod node_signs = 901;
/// Answers for how many milliseconds (u64, little-endian) the node has seen all members up.
inline constexpr RpcMethod node_steady = 902;
/// One byte: 0 where the caller is about to stop serving clients, 1 where it serves them.
inline constexpr RpcMethod node_departure = 903;
// 904 is that of snapshots.
/// ShardService::give_up_lost.
inline constexpr RpcMethod node_give_up_rows = 905;
/// A request of `asterism backup` or `restore`, and its answer (backups.h).
inline constexpr RpcMethod node_backup = 906;
/// Answers the node's part of GET /history as JSON text.
inline constexpr RpcMethod node_history = 910;
/// Answers the node's part of GET /audit (audit_trail.h).
inline constexpr RpcMethod node_audit = 911;
/// Answers the node's part of a clearance (clearance.h) as JSON text.
inline constexpr RpcMethod node_obstacles = 912;
/// "begin" is answered when the caller has the turn for a large request; "end" gives it back (large_turns.h).
inline constexpr RpcMethod node_large_turn = 913;

}  // namespace asterism::rpc_method
