// How full a node's disk is for PostgreSQL, and which disk decides for an instance. Pure.
// See docs/internals/database-disks.md.
#pragma once

#include <vector>

#include "engine/base/id.h"
#include "services/databases/state/store.h"

namespace asterism::databases {

/// Each level begins when the free space falls below the given multiple of the reserve.
enum class Fullness : uint8_t {
  roomy,
  pressed,      // 2: dead data is removed at once
  tight,        // 5/4: writes stay refused if they were
  nearly_full,  // 1: writes are refused
  critical,     // 1/2: reads that take space are cancelled too
  exhausted,    // 1/8: a standby stops
};

struct DiskSpace {
  /// Keeps differences within int64_t.
  static constexpr uint64_t free_bytes_max = uint64_t{1} << 60;

  NodeId node{};
  uint64_t free_bytes = free_bytes_max;
  uint64_t reserve_bytes = 0;

  /// Returns the free bytes below which the disk has this fullness. Not for `roomy`.
  uint64_t limit_of(Fullness fullness) const;
  bool is(Fullness fullness) const { return free_bytes < limit_of(fullness); }
  /// Returns how many bytes can be written until the disk has this fullness.
  uint64_t room_until(Fullness fullness) const { return free_bytes - std::min(free_bytes, limit_of(fullness)); }
  /// Returns the disk's space after `bytes` more are written.
  DiskSpace after(uint64_t bytes) const;
  /// Returns the pause between measurements: too short for a writer to use up the space above the reserve.
  Duration look_pause() const;
};

/// `engine_reserve_bytes`: see DiskReserve.
uint64_t reserve_for_databases(uint64_t engine_reserve_bytes);
/// Whether the disk has never had 4 GiB free, so that PostgreSQL's usual GiB in pg_wal would take much of it.
bool is_small_disk(uint64_t engine_reserve_bytes);

/// Returns the fullest among the primary's disk and the `needed` roomiest other disks, which complete a majority.
DiskSpace deciding_disk(DiskSpace own, std::vector<DiskSpace> others, size_t needed);
bool refuses_writes(const DiskSpace& deciding, bool has_refused);

/// Returns the space that a base backup may take. A backup never causes a refusal of writes, and may use half of the
/// reserve to end one. While space is being freed, it may also use the margin at which a refusal has ended.
uint64_t room_for_base(const DiskSpace& deciding, bool is_refusing, bool is_freeing);
/// Estimates a base backup's size for `data_bytes` of databases, if they compress as in the newest base backup.
uint64_t expected_base_bytes(const Instance& instance, uint64_t data_bytes);
/// Whether a new base backup fits, and would free much more than it takes. False while there is a history to drop.
bool does_base_free_space(const Instance& instance, uint64_t data_bytes, uint64_t room_bytes);

}  // namespace asterism::databases
