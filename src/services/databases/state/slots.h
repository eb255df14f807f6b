// Slots of logical replication, as a server has them and as the group stores them. Pure.
// See docs/internals/replication-slots.md.
#pragma once

#include <span>

#include "engine/base/bytes.h"
#include "engine/base/result.h"
#include "services/databases/state/databases.pb.h"

namespace asterism::databases {

using proto::Slot;
using proto::Slots;

/// What the node needs of the file pg_replslot/NAME/state.
struct SlotState {
  bool is_created = false;  // PostgreSQL drops any other slot when it starts
  uint32_t catalog_xmin = 0;
  uint64_t restart = 0, confirmed = 0;

  /// Errors: unsupported.
  static Result<SlotState> decode(BytesView file);
  /// Encodes the file without a checksum, for tests and the model.
  Bytes encode() const;
};

/// The 64-bit form of a transaction id, which lies within 2^31 of `near`.
uint64_t widen_transaction_id(uint32_t id, uint64_t near);

/// The slots of a primary, from its answer to read_slots.sql.
struct SlotReading {
  Slots slots;
  /// False if `slots` lacks a slot, because that slot is being created or has advanced during the query.
  bool has_all = true;
  bool has_torn_slot = false;  // a slot advanced during the query: this reading must not be stored
  // Transaction ids; 0: none. Vacuum spares the rows of the catalog that were deleted from these on.
  uint64_t needed_xmin = 0;  // needed by `slots`
  uint64_t held_xmin = 0;    // held by the node's own slot, since before `slots` were read
  uint64_t flushed = 0;      // the end of the WAL, after `slots` were read

  /// Errors: invalid_argument, unsupported.
  static Result<SlotReading> parse(std::span<const std::vector<std::string>> rows);
};

inline bool is_lost(const Slot& slot) { return slot.restart() == 0; }
/// Returns null if there is no such slot.
const Slot* find_slot(const Slots& slots, std::string_view name);
/// Whether a standby's copy becomes the stored slot by advancing.
bool can_advance_to(const Slot& copy, const Slot& stored);
/// Whether the slot serves a subscriber's first copy of a table, and ends with that copy.
bool is_short_lived(const Slot& slot);
/// Returns the start of the first WAL segment that the slots need, or 0 if they need none.
uint64_t first_needed_segment(const Slots& slots, uint64_t segment_bytes);

}  // namespace asterism::databases
