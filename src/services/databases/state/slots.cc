#include "services/databases/state/slots.h"

#include <algorithm>

#include "services/databases/protocol/messages.h"

namespace asterism::databases {

namespace {

/// ReplicationSlotOnDisk of PostgreSQL's slot.c. The fields up to the confirmed position are the same from version 13
/// on.
constexpr uint32_t slot_magic = 0x1051CA1, persistent_slot = 0;
constexpr size_t magic_to_persistency_bytes = 80;

/// The columns of a slot in the answer to read_slots.sql.
enum SlotColumn : uint8_t {
  slot_name,
  slot_kind,
  slot_restart,
  slot_confirmed,
  slot_snapshot,
  slot_file,
  slot_columns
};

Status add_slot(SlotReading& reading, const TextRow& row, uint64_t latest_transaction) {
  Slot slot;
  if (row.size() != slot_columns || !from_hex(row[slot_snapshot], *slot.mutable_snapshot()) ||
      !from_hex(row[slot_file], *slot.mutable_state()))
    return fail(ErrorCode::invalid_argument, "a malformed row of a replication slot");
  SlotState state;
  // A slot has no file at the beginning of its creation, and at the end of its drop.
  if (!slot.state().empty()) {
    TRY(state, SlotState::decode(slot.state()));
  }
  TRY(const uint64_t restart, parse_position(row[slot_restart]));
  TRY(const uint64_t confirmed, parse_position(row[slot_confirmed]));
  const bool is_torn = state.is_created && restart != 0 && restart != state.restart;
  if (!state.is_created || is_torn) {
    reading.has_all = false;
    reading.has_torn_slot |= is_torn;
    return {};
  }
  slot.set_name(row[slot_name]);
  slot.set_kind(row[slot_kind]);
  slot.set_restart(restart);
  // The server saves the confirmed position only together with another change.
  slot.set_confirmed(std::max(confirmed, state.confirmed));
  if (!is_lost(slot)) {
    const uint64_t xmin = widen_transaction_id(state.catalog_xmin, latest_transaction);
    reading.needed_xmin = reading.needed_xmin == 0 ? xmin : std::min(reading.needed_xmin, xmin);
  }
  *reading.slots.add_slots() = std::move(slot);
  return {};
}

}  // namespace

Result<SlotState> SlotState::decode(BytesView file) {
  ByteReader in(file);
  const uint32_t magic = in.u32_le();
  in.raw(magic_to_persistency_bytes);
  SlotState state{.is_created = in.u32_le() == persistent_slot};
  in.u32_le();  // xmin
  state.catalog_xmin = in.u32_le();
  state.restart = in.u64_le();
  in.u64_le();  // why or where it was lost
  state.confirmed = in.u64_le();
  if (magic != slot_magic || in.failed())
    return fail(ErrorCode::unsupported, "the file of a replication slot has an unknown format");
  return state;
}

Bytes SlotState::encode() const {
  Bytes file;
  ByteWriter out(file);
  out.u32_le(slot_magic);
  out.raw(Bytes(magic_to_persistency_bytes, '\0'));
  out.u32_le(is_created ? persistent_slot : persistent_slot + 1);
  out.u32_le(0);
  out.u32_le(catalog_xmin);
  out.u64_le(restart);
  out.u64_le(0);
  out.u64_le(confirmed);
  return file;
}

uint64_t widen_transaction_id(uint32_t id, uint64_t near) {
  const auto distance = static_cast<int32_t>(id - static_cast<uint32_t>(near));
  return near + static_cast<uint64_t>(int64_t{distance});
}

Result<SlotReading> SlotReading::parse(std::span<const TextRow> rows) {
  if (rows.size() < 2 || rows.front().size() != 2 || rows.back().size() != 1)
    return fail(ErrorCode::invalid_argument, "a malformed list of replication slots");
  SlotReading reading;
  TRY(const uint64_t latest_transaction, parse_unsigned(rows.front()[0]));
  if (const Result<uint64_t> held = parse_unsigned(rows.front()[1]))
    reading.held_xmin = widen_transaction_id(static_cast<uint32_t>(*held), latest_transaction);
  for (const TextRow& row : rows.subspan(1, rows.size() - 2)) TRY_STATUS(add_slot(reading, row, latest_transaction));
  TRY(reading.flushed, parse_position(rows.back()[0]));
  return reading;
}

const Slot* find_slot(const Slots& slots, std::string_view name) {
  const auto found = std::ranges::find(slots.slots(), name, &Slot::name);
  return found == slots.slots().end() ? nullptr : &*found;
}

/// That also holds for a slot that was dropped and created again.
bool can_advance_to(const Slot& copy, const Slot& stored) {
  return copy.kind() == stored.kind() && copy.confirmed() <= stored.confirmed();
}

bool is_short_lived(const Slot& slot) { return slot.name().starts_with("pg_") && slot.name().contains("_sync_"); }

uint64_t first_needed_segment(const Slots& slots, uint64_t segment_bytes) {
  uint64_t first = 0;
  for (const Slot& slot : slots.slots())
    if (!is_lost(slot) && (first == 0 || slot.restart() < first)) first = slot.restart();
  return first - first % segment_bytes;
}

}  // namespace asterism::databases
