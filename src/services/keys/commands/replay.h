// What the entries of earlier releases did. An entry carries the feature level at which it was proposed, and every
// replica must give it the same reply, stored bytes and cost, whenever it applies it. Reads run at the newest level.
#pragma once

#include "engine/cluster/feature_level.h"
#include "services/keys/commands/table.h"

namespace asterism::keys::replay {

inline constexpr FeatureLevel caches_level = 18, script_limits_level = 19;

/// Null also for a command with flag::added that did not exist yet.
inline const Command* find_command(BytesView name, FeatureLevel level) {
  const Command* command = keys::find_command(name);
  return command != nullptr && command->has(flag::added) && level < caches_level ? nullptr : command;
}

// Of an entry.

/// Calls.waits_in_line, Calls.grants and Calls.is_proxied count.
constexpr bool has_lines(FeatureLevel level) { return level >= caches_level; }
constexpr bool has_grants(FeatureLevel level) { return level >= caches_level; }
constexpr bool knows_proxied_clients(FeatureLevel level) { return level >= script_limits_level; }
/// A reply may exceed reply_bytes_max.
constexpr bool allows_large_replies(FeatureLevel level) { return level >= caches_level; }
/// The outcome has Caller::acts.
constexpr bool records_acts(FeatureLevel level) { return level >= caches_level; }
/// Costly commands end their entry, and a script's instructions count towards that cost.
constexpr bool ends_costly_entries(FeatureLevel level) { return level >= caches_level; }
/// See Keyspace::tidy().
constexpr bool sweeps_expired_keys(FeatureLevel level) { return level >= caches_level; }

// Of single commands.

/// OBJECT has IDLETIME and FREQ.
constexpr bool tells_uses(FeatureLevel level) { return level >= caches_level; }
/// XINFO shows a negative lag, and not null.
constexpr bool shows_negative_lag(FeatureLevel level) { return level >= caches_level; }
/// A range of a sorted set is removed as a whole, which costs less than member by member.
constexpr bool removes_whole_ranges(FeatureLevel level) { return level >= caches_level; }
/// A page of HSCAN, SSCAN or ZSCAN ends early where its members are large.
constexpr bool bounds_page_bytes(FeatureLevel level) { return level >= caches_level; }
/// A small set of integers comes in one reply, in ascending order.
constexpr bool orders_integer_sets(FeatureLevel level) { return level >= caches_level; }
/// HSCAN, SSCAN and ZSCAN follow their COUNT also in a small key, if it has a long member or value.
constexpr bool pages_long_members(FeatureLevel level) { return level >= script_limits_level; }
/// A script may call INFO.
constexpr bool has_info_in_scripts(FeatureLevel level) { return level >= caches_level; }
/// Scripts above maxmemory follow Redis's rule, with the flag allow-oom.
constexpr bool admits_whole_scripts(FeatureLevel level) { return level >= script_limits_level; }

}  // namespace asterism::keys::replay
