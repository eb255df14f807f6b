// How full a node's disk is for PostgreSQL, and which disk decides for an instance. Pure.
// See docs/internals/database-disks.md.
#pragma once

#include <vector>

#include "engine/base/id.h"
#include "services/databases/state/store.h"

namespace asterism::databases {

/// Each begins below a multiple of the reserve.
enum class Fullness : uint8_t {
  roomy,
  pressed,      // 2: what is dead is removed at once
  tight,        // 5/4: a refusal of writes goes on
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

  /// With fewer free bytes, the disk is so full. Not for `roomy`.
  uint64_t limit_of(Fullness fullness) const;
  bool is(Fullness fullness) const { return free_bytes < limit_of(fullness); }
  /// What can be written until it is so full.
  uint64_t room_until(Fullness fullness) const { return free_bytes - std::min(free_bytes, limit_of(fullness)); }
  /// When so many more bytes are written.
  DiskSpace after(uint64_t bytes) const;
  /// For how long no writer can use up what it has above the reserve.
  Duration look_pause() const;
};

/// `engine_reserve_bytes`: see DiskReserve.
uint64_t reserve_for_databases(uint64_t engine_reserve_bytes);
/// It has never had 4 GiB free, so PostgreSQL's usual GiB in pg_wal would take much of it.
bool is_small_disk(uint64_t engine_reserve_bytes);

/// The fullest of the primary's disk and of the `needed` roomiest others, which complete a majority.
DiskSpace deciding_disk(DiskSpace own, std::vector<DiskSpace> others, size_t needed);
bool refuses_writes(const DiskSpace& deciding, bool has_refused);

/// What a base backup may take. It never causes a refusal, and may use half of the reserve to end one. While space is
/// being freed, it also has the room at which a refusal has ended.
uint64_t room_for_base(const DiskSpace& deciding, bool is_refusing, bool is_freeing);
/// Of databases of this size, if they compress as those of the newest base backup did.
uint64_t expected_base_bytes(const Instance& instance, uint64_t data_bytes);
/// Whether a new base backup fits, and would free much more than it takes. False while there is a history to drop.
bool does_base_free_space(const Instance& instance, uint64_t data_bytes, uint64_t room_bytes);

}  // namespace asterism::databases
