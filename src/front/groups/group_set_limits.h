// The limits of a GroupSet, and the group of a key. Replicas must agree on all of it: a change needs a feature level.
#pragma once

#include "engine/base/hash.h"

namespace asterism::group_set {

inline constexpr uint32_t groups_max = 256;
/// Of a command, an outcome, a question or an answer.
inline constexpr size_t message_bytes_max = 16 << 20;
/// An entry takes no more commands once it has this many, or once they or their outcomes have this many bytes.
inline constexpr size_t entry_commands_max = 1024, entry_bytes_wanted = 1 << 20;
/// Of one group. One more evicts the session that was used least recently.
inline constexpr size_t sessions_max = 256;
inline constexpr size_t timer_name_bytes_max = 4096;
/// Of the commands in one group's outbox for one target.
inline constexpr uint64_t lane_bytes_max = 64 << 20;

/// What a command weighs against a limit of bytes.
inline uint64_t weight_of(BytesView command) { return command.size() + 128; }

/// Layout::XXH3_MODULO.
inline uint32_t group_of(BytesView key, uint32_t groups) { return static_cast<uint32_t>(xxh3(key) % groups); }

}  // namespace asterism::group_set
