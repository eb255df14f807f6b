// Runs a client's commands, one after another or as a transaction. Pure.
#pragma once

#include "engine/cluster/feature_level.h"
#include "services/keys/commands/call_format.h"
#include "services/keys/store/keyspace.h"

namespace asterism::keys {

/// Group 0 has the databases, scripts and channels of the standalone server. The others share the cluster's slots: at
/// first `root_groups` do, and a split gives the upper half of a group's slots to the next number. KeyGroups knows how
/// many there are.
inline constexpr uint32_t standalone_group = 0, first_slot_group = 1, root_groups = 16, slot_groups_max = 256;
/// The group that has the slot before any split.
uint32_t root_group_of(uint32_t slot);
/// See group_set::Splits.
uint32_t place_of_slot(uint32_t slot);

struct SlotRange {
  uint32_t first = 0, end = 0;

  /// Of a group whose share was halved `depth` times.
  static SlotRange of(uint32_t group, uint32_t depth);
  /// Of the group that has this head. Empty for the standalone server.
  static SlotRange of(uint32_t group, const Head& head);
  uint32_t size() const { return end - first; }
  bool overlaps(const SlotRange& other) const { return first < other.end && other.first < end; }
};

/// A group's keys, as the commands find them.
struct Stage {
  /// What becomes of a command's changes.
  enum class Mode : uint8_t {
    /// They go to `commit`, which stores them in `map` and `head`.
    write,
    /// A command that would change something is not answered: Outcome.needs_log.
    read,
    /// They are dropped.
    trial
  };
  /// What becomes of a reply that exceeds reply_bytes_max.
  enum class Room : uint8_t {
    /// It is an error.
    small,
    /// Its command is not answered: Outcome.needs_room.
    on_request,
    large
  };

  const OrderedMap& map;
  const Head& head;
  uint64_t now_ms = 0;
  uint32_t group = standalone_group;
  Mode mode = Mode::read;
  Room room = Room::small;
  std::function<Status(Keyspace&)> commit{};
  /// Of the entry; see replay.h.
  FeatureLevel level = newest_feature_level;
  /// Called when the commands have done so much work that their replies should not wait for those of others.
  std::function<void()> on_costly{};
  /// Both may be null.
  KeyCounts* counts = nullptr;
  KeyUses* uses = nullptr;
};

/// Stops at a command that blocks, and behind one that has filled the outcome. All failures become error replies.
/// The outcome is new.
void run_calls(const Stage& stage, const Calls& calls, Outcome& outcome);

}  // namespace asterism::keys
