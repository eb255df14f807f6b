// Rows as they are stored: cells with timestamps, and the rule by which two versions of a row become one. The rule is
// commutative, associative and idempotent, so replicas that saw the same writes in any order hold the same bytes.
#pragma once

#include <cstdint>
#include <limits>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::tables {

/// When something was deleted. timestamp_us decides what it hides; local_s (seconds since the epoch, on the
/// coordinator's clock) decides when the tombstone itself may be forgotten.
struct DeletionTime {
  int64_t timestamp_us = std::numeric_limits<int64_t>::min();
  int64_t local_s = 0;

  bool none() const { return timestamp_us == std::numeric_limits<int64_t>::min(); }
  bool hides(int64_t written_us) const { return written_us <= timestamp_us; }
  auto operator<=>(const DeletionTime&) const = default;
};

/// One value of one column, or of one element of a multi-cell collection. Views point into the bytes it was read from.
struct Cell {
  enum class Kind : uint8_t { live = 0, expiring = 1, tombstone = 2 };

  uint32_t column = 0;  // Column::id: never reused within a table
  Kind kind = Kind::live;
  bool has_path = false;
  /// set: the element; map: the key; list: a timeuuid that orders the elements; udt: the field's position in 2 bytes
  BytesView path;
  int64_t timestamp_us = 0;
  uint32_t ttl_s = 0;   // expiring only
  int64_t local_s = 0;  // expiring: when it expires; tombstone: when it was made
  BytesView value;      // empty for tombstones

  bool is_live(int64_t now_s) const { return kind == Kind::live || (kind == Kind::expiring && local_s > now_s); }
};

/// Order within a row: by column, then path.
bool same_place(const Cell& a, const Cell& b);
bool before(const Cell& a, const Cell& b);

/// Which of two cells in the same place holds (Cassandra's Cells.reconcile): the later timestamp; at equal timestamps
/// a cell that is or becomes a tombstone before one that is not, a tombstone before an expiring one, the one that goes
/// later, the larger value.
const Cell& reconcile(const Cell& a, const Cell& b);

/// The deletion of a whole multi-cell collection, as an assignment of a new one makes it.
struct CollectionDeletion {
  uint32_t column = 0;
  DeletionTime deletion;
};

/// A version of a row, of the static row, or of a part of either.
struct Row {
  bool has_marker = false;    // INSERT makes a row exist even where every regular column is null
  bool needs_marker = false;  // of materialized views: without a live marker the row is dead, whatever its cells are
  Cell marker;                // timestamp, ttl and expiry; no column, path or value
  DeletionTime deletion;
  std::vector<CollectionDeletion> collections;  // ascending by column
  std::vector<Cell> cells;                      // ascending by before(), one for each place

  bool empty() const { return !has_marker && deletion.none() && collections.empty() && cells.empty(); }
  /// Whether the row is visible at all, ignoring the columns `dropped`.
  bool is_live(int64_t now_s, std::span<const uint32_t> dropped = {}) const;
  /// Whether its own deletion, or that of a collection, hides the cell.
  bool hides(const Cell& cell) const;
  /// Takes out what `by` hides.
  void hide(const DeletionTime& by);
};

/// Copies of the row that share its cells, about `bytes_max` or one cell for each. They merge to the row.
std::vector<Row> split_row(Row row, size_t bytes_max);

/// Cells must be in order, each place once. The encoding of equal rows is equal.
void encode_row(const Row& row, Bytes& out);
/// From this size on, versions of a row are merged by merge_encoded_rows().
inline constexpr size_t large_row_bytes = 16 << 10;
/// Views in `row` point into `bytes`. It may give way if the row is large. Errors: corrupt.
Status decode_row(BytesView bytes, Row& row);
/// Fails where decode_row() does.
Status check_row(BytesView bytes);
/// Whether anything in it is live that `hidden_by` leaves, as Row::is_live. Errors: corrupt; it reads no further than
/// it must.
Result<bool> row_is_live(BytesView bytes, const DeletionTime& hidden_by, int64_t now_s,
                         std::span<const uint32_t> dropped);
/// Whether it is live at any time, as long as nothing outside of it deletes it: true only where that is cheap to see.
inline bool row_is_always_live(BytesView bytes) {
  return bytes.size() > 2 && (bytes[0] & 1) && bytes[1] == static_cast<char>(Cell::Kind::live);
}

/// Gives take(column, value) the cells of a plain row: one without deletions, all of whose cells are live for good and
/// none part of a collection. False: it is no such row, and what was taken of it does not count.
template <class Take>
bool read_plain_row(BytesView bytes, Take&& take) {
  ByteReader in(bytes);
  const uint8_t flags = in.u8();
  if (flags > 1 && flags != 5) return false;
  if (flags != 0) {
    if (in.u8() != 0) return false;
    in.varint();
  }
  if (in.varint() != 0) return false;
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const uint64_t column = in.varint();
    if (in.u8() != 0) return false;
    in.varint();
    take(static_cast<uint32_t>(column), in.sized());
  }
  return !in.failed() && in.at_end();
}

/// When the first of what it says to be deleted was, and what expires does; INT64_MAX where there is nothing of the
/// kind, INT64_MIN where that cannot be read.
int64_t first_deletion_s(BytesView bytes);

/// Whether merging both gives `newer`: yes only where that is cheap to see, as it is for plain rows with later times.
bool row_supersedes(BytesView older, BytesView newer);

/// What results when both versions have been written. Also drops what deletions of either hide in the other.
Row merge_rows(const Row& a, const Row& b);
/// Appends the encoding of what merge_rows() makes of all versions. It holds one cell of each at a time, and never
/// gives way. Errors: corrupt.
Status merge_encoded_rows(std::span<const BytesView> versions, Bytes& out);

}  // namespace asterism::tables
