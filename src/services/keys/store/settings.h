// What CONFIG SET changes for all replicas of a group. Pure.
#pragma once

#include <array>
#include <optional>

#include "engine/base/bytes.h"

namespace asterism::keys {

/// The numbers are stored.
enum class EvictionPolicy : uint8_t {
  none = 0,
  allkeys_lru = 1,
  allkeys_lfu = 2,
  allkeys_random = 3,
  volatile_lru = 4,
  volatile_lfu = 5,
  volatile_random = 6,
  volatile_ttl = 7
};
inline constexpr std::array<BytesView, 8> eviction_policy_names{"noeviction",      "allkeys-lru",  "allkeys-lfu",
                                                                "allkeys-random",  "volatile-lru", "volatile-lfu",
                                                                "volatile-random", "volatile-ttl"};

struct Settings {
  /// The bits of `events`, by the letters of notify-keyspace-events. A stands for those before n.
  static constexpr BytesView event_letters = "g$lshzxetdnKE";

  uint64_t bytes_max = 0;  // 0: none
  EvictionPolicy policy = EvictionPolicy::none;
  uint32_t events = 0;
  /// A node has clients with CLIENT TRACKING.
  bool is_tracked = false;
  /// While the group follows another server (commands/follow.h): who sends the writes, and the last applied one.
  uint64_t follower = 0, followed_write = 0;
  /// No key expires before this time, which the follower keeps extending.
  uint64_t expiry_held_until_ms = 0;

  bool operator==(const Settings&) const = default;
  bool notes_changes() const { return events != 0 || is_tracked; }
  bool has_events(char letter) const { return (events >> event_letters.find(letter) & 1) != 0; }
  bool evicts_by_recency() const {
    return policy == EvictionPolicy::allkeys_lru || policy == EvictionPolicy::volatile_lru;
  }
  bool evicts_by_frequency() const {
    return policy == EvictionPolicy::allkeys_lfu || policy == EvictionPolicy::volatile_lfu;
  }
  bool evicts_only_expiring() const { return policy >= EvictionPolicy::volatile_lru; }
};

/// None where a letter is unknown.
std::optional<uint32_t> parse_events(BytesView letters);
std::string format_events(uint32_t events);

}  // namespace asterism::keys
