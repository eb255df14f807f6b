// Applies the writes of another server, which a follower (`keys import --follow`) sends. Pure.
//
// The head has the number of the last applied write, so a write that is sent again is skipped. No key expires
// meanwhile: the follower lags, and a key whose time has passed here may still get a later one. The server sends a DEL
// for each key that expires there.
#pragma once

#include "services/keys/commands/calls.h"

namespace asterism::keys::follow {

/// Without an entry of the follower for so long, keys expire again, and its later writes are refused.
inline constexpr uint64_t lease_ms = 60'000;

/// `answered` counts the writes that are done; the others must come in another entry. If `failed` is 1, `replies` says
/// why the next write was refused. That write has changed nothing, even if only one of its commands has failed.
Outcome take(const Stage& stage, const proto::Follow& entry);

}  // namespace asterism::keys::follow
