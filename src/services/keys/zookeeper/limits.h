// The limits of the ZooKeeper face. See docs/services/keys/zookeeper.md and docs/internals/zookeeper.md.
#pragma once

#include <cstddef>

#include "engine/base/time.h"

namespace asterism::keys::zookeeper {

// Replicas must agree on these: a change needs a feature level.

/// Of a request without its length: the default of ZooKeeper's jute.maxbuffer.
inline constexpr size_t request_bytes_max = (1 << 20) - 1;
/// A path must fit into the name of a timer.
inline constexpr size_t path_bytes_max = 4000;
/// Of a znode's ACL on the wire, after the scheme `auth` was replaced.
inline constexpr size_t acl_bytes_max = 4096;
inline constexpr size_t sessions_max = 65'536;
/// Of the paths of one session's ephemeral znodes, with `ephemeral_overhead_bytes` for each. One command deletes them.
inline constexpr size_t ephemeral_bytes_max = 4 << 20, ephemeral_overhead_bytes = 32;
inline constexpr int64_t ttl_ms_max = (int64_t{1} << 40) - 1;
/// A container is deleted when it has been empty for so long.
inline constexpr int64_t container_grace_ms = 1000;
/// Znodes that one command of a restore visits.
inline constexpr size_t sweep_znodes_max = 1000;

// These bound the leader's work for one question.

/// Of a list of children, and of the results of a multiRead.
inline constexpr size_t reply_bytes_max = 8 << 20;
/// That getAllChildrenNumber counts below any znode but the root.
inline constexpr size_t descendants_max = 250'000;
/// A round takes no more reads once it has so many, or once they or their replies have so many bytes.
inline constexpr size_t round_reads_max = 1024, round_bytes_wanted = 1 << 20;
/// Of the changes that a replica remembers for watches, with `change_overhead_bytes` for each.
inline constexpr size_t recent_change_bytes_max = 4 << 20, change_overhead_bytes = 96;

// These bound one node.

inline constexpr size_t connections_max = 10'000;
inline constexpr Duration handshake_limit = 10s;
inline constexpr Duration session_timeout_least = 4s, session_timeout_most = 40s;
/// Of one connection: the identities that it has added, and the size of each credential.
inline constexpr size_t identities_max = 16, credential_bytes_max = 2048;
/// Of watched paths, with `watch_overhead_bytes` for each.
inline constexpr size_t connection_watch_bytes_max = 32 << 20, node_watch_bytes_max = 128 << 20;
inline constexpr size_t watch_overhead_bytes = 256;
/// Of replies and events that a client has not taken: at the first its requests wait, at the second it is dropped.
inline constexpr size_t backlog_bytes_wanted = 1 << 20, backlog_bytes_max = 16 << 20;

}  // namespace asterism::keys::zookeeper
