// The limits of Redis's data (docs/services/keys/limits.md). Replicas must agree: a change needs a feature level.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace asterism::keys {

/// Whose commands, replies and errors it follows.
inline constexpr std::string_view redis_version = "7.0.15";

inline constexpr uint32_t databases = 16;
inline constexpr size_t key_bytes_max = 64 << 10;
/// Of a command with its arguments, of all commands of a transaction, and of a reply.
inline constexpr size_t large_bytes_max = 160 << 20;
/// The same within one entry of the log. It also bounds a message, a field's name and a member of a set.
inline constexpr size_t request_bytes_max = 14 << 20, reply_bytes_max = 14 << 20;
inline constexpr size_t arguments_max = 1 << 20;
/// What a watched key counts for beside its name.
inline constexpr size_t watched_overhead_bytes = 64;
/// Of a string that is built piece by piece.
inline constexpr uint64_t string_bytes_max = 512 << 20;

// Of one command, script or transaction.

/// See Budget::spend().
inline constexpr uint64_t work_max = 20'000'000;
/// Its changes and its intermediate results; and the same where its reply may have large_bytes_max.
inline constexpr uint64_t held_bytes_max = 128 << 20, large_held_bytes_max = 2 * large_bytes_max;
inline constexpr uint64_t script_instructions_max = 100'000'000;
inline constexpr uint64_t instructions_per_work = 8;

}  // namespace asterism::keys
