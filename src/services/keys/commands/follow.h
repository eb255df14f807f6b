// Applies the writes of another server, which a follower (`keys import --follow`) sends. Pure.
//
// The head has the number of the last applied write, so a write that is sent again is skipped. No key expires
// meanwhile: the follower lags, and a key whose time has passed here may still get a later one. The server sends a DEL
// for each key that expires there.
#pragma once

#include "engine/base/hash.h"
#include "services/keys/commands/calls.h"

namespace asterism::keys::follow {

/// Without an entry of the follower for so long, keys expire again, and its later writes are refused.
inline constexpr uint64_t lease_ms = 60'000;

/// The upper half of a follower's id stands for the server that it follows, so that an export can refuse to write
/// there.
inline uint32_t source_named(BytesView replication_id) { return static_cast<uint32_t>(xxh3(replication_id)); }
inline uint32_t source_of(uint64_t follower) { return static_cast<uint32_t>(follower >> 32); }
inline uint64_t follower_of(uint32_t source, uint32_t random) { return uint64_t{source} << 32 | random | 1; }

/// `answered` counts the writes that are done; the others must come in another entry. If `failed` is 1, `replies` says
/// why the next write was refused. That write has changed nothing, even if only one of its commands has failed.
Outcome take(const Stage& stage, const proto::Follow& entry);

}  // namespace asterism::keys::follow
