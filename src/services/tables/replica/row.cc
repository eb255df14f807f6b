#include "services/tables/replica/row.h"

#include <algorithm>
#include <utility>

#include "engine/base/work.h"

namespace asterism::tables {

// Encoding. Row: flags (1 marker, 2 deletion, 4 needs_marker), marker stamp, deletion, count of collections, each
// column and deletion, count of cells, each: column, flags (kind in bits 0-1, bit 2 path), stamp, path, value.
// Timestamps are zigzag varints.

namespace {

/// Collects what is small, so that a row is appended in a few pieces and not number by number.
class PieceWriter {
 public:
  explicit PieceWriter(Bytes& out) : out_(out) {}
  ~PieceWriter() { flush(); }
  PieceWriter(PieceWriter&&) = delete;

  void u8(uint8_t value) {
    if (size_ == sizeof piece_) flush();
    piece_[size_++] = static_cast<char>(value);
  }
  void varint(uint64_t value) {
    if (value < 0x80) return u8(static_cast<uint8_t>(value));
    if (size_ + varint_bytes_max > sizeof piece_) flush();
    size_ += store_varint(piece_ + size_, value);
  }
  void sized(BytesView value) {
    varint(value.size());
    flush();
    if (value.size() >= large_row_bytes)
      out_.reserve(out_.size() + value.size() + large_row_bytes);  // for what follows
    out_.append(value);
  }

 private:
  void flush() { out_.append(piece_, std::exchange(size_, 0)); }

  Bytes& out_;
  char piece_[128];
  size_t size_ = 0;
};

}  // namespace

static void put_signed(PieceWriter& out, int64_t value) { out.varint(to_zigzag(value)); }

static int64_t get_signed(ByteReader& in) { return from_zigzag(in.varint()); }

static void put_deletion(PieceWriter& out, const DeletionTime& deletion) {
  put_signed(out, deletion.timestamp_us);
  put_signed(out, deletion.local_s);
}

static DeletionTime get_deletion(ByteReader& in) {
  DeletionTime deletion;
  deletion.timestamp_us = get_signed(in);
  deletion.local_s = get_signed(in);
  return deletion;
}

static void put_stamp(PieceWriter& out, const Cell& cell) {
  put_signed(out, cell.timestamp_us);
  if (cell.kind == Cell::Kind::expiring) out.varint(cell.ttl_s);
  if (cell.kind != Cell::Kind::live) put_signed(out, cell.local_s);
}

static void get_stamp(ByteReader& in, Cell& cell) {
  cell.timestamp_us = get_signed(in);
  if (cell.kind == Cell::Kind::expiring) cell.ttl_s = static_cast<uint32_t>(in.varint());
  if (cell.kind != Cell::Kind::live) cell.local_s = get_signed(in);
}

[[gnu::always_inline]] static inline void put_cell(PieceWriter& out, const Cell& cell) {
  out.varint(cell.column);
  out.u8(static_cast<uint8_t>(static_cast<uint8_t>(cell.kind) | (cell.has_path ? 4 : 0)));
  put_stamp(out, cell);
  if (cell.has_path) out.sized(cell.path);
  if (cell.kind != Cell::Kind::tombstone) out.sized(cell.value);
}

std::vector<Row> split_row(Row row, size_t bytes_max) {
  constexpr size_t cell_overhead_bytes = 40;
  const std::vector<Cell> cells = std::exchange(row.cells, {});
  std::vector<Row> parts{row};
  size_t bytes = 0;
  for (const Cell& cell : cells) {
    const size_t size = cell.value.size() + cell.path.size() + cell_overhead_bytes;
    if (bytes > 0 && bytes + size > bytes_max) {
      parts.push_back(row);
      bytes = 0;
    }
    parts.back().cells.push_back(cell);
    bytes += size;
  }
  return parts;
}

void encode_row(const Row& row, Bytes& bytes) {
  PieceWriter out(bytes);
  out.u8(static_cast<uint8_t>((row.has_marker ? 1 : 0) | (row.deletion.none() ? 0 : 2) | (row.needs_marker ? 4 : 0)));
  if (row.has_marker) {
    out.u8(static_cast<uint8_t>(row.marker.kind));
    put_stamp(out, row.marker);
  }
  if (!row.deletion.none()) put_deletion(out, row.deletion);
  out.varint(row.collections.size());
  for (const auto& collection : row.collections) {
    out.varint(collection.column);
    put_deletion(out, collection.deletion);
  }
  out.varint(row.cells.size());
  for (const Cell& cell : row.cells) put_cell(out, cell);
}

static bool get_kind(uint8_t raw, Cell& cell) {
  if ((raw & 3) > 2) return false;
  cell.kind = static_cast<Cell::Kind>(raw & 3);
  return true;
}

static Status malformed_row() { return fail(ErrorCode::corrupt, "a stored row is malformed"); }

namespace {

/// Reads an encoded row cell by cell: a decoded cell is several times as large as a small stored one.
class CellReader {
 public:
  /// `row` becomes the row without its cells.
  CellReader(BytesView bytes, Row& row) : in_(bytes) {
    const uint8_t flags = in_.u8();
    if (flags > 7) in_.fail();
    row.needs_marker = (flags & 4) != 0;
    row.has_marker = (flags & 1) != 0;
    row.marker = {};
    if (row.has_marker) {
      if (!get_kind(in_.u8(), row.marker)) in_.fail();
      get_stamp(in_, row.marker);
    }
    row.deletion = (flags & 2) != 0 ? get_deletion(in_) : DeletionTime();
    row.collections.clear();
    for (uint64_t left = get_count(); left > 0 && !in_.failed(); --left)
      row.collections.push_back({.column = static_cast<uint32_t>(in_.varint()), .deletion = get_deletion(in_)});
    row.cells.clear();
    left_ = get_count();
  }

  /// Goes to the next cell. False after the last one, and at a malformed one.
  [[gnu::always_inline]] bool next() {
    if (left_ == 0) return false;
    --left_;
    Cell cell;
    cell.column = static_cast<uint32_t>(in_.varint());
    const uint8_t kind = in_.u8();
    if (kind > 7 || !get_kind(kind, cell)) in_.fail();
    cell.has_path = (kind & 4) != 0;
    get_stamp(in_, cell);
    if (cell.has_path) cell.path = in_.sized();
    if (cell.kind != Cell::Kind::tombstone) cell.value = in_.sized();
    if (std::exchange(has_cell_, true) && !before(cell_, cell)) in_.fail();
    cell_ = cell;
    return !in_.failed();
  }
  const Cell& cell() const { return cell_; }
  uint64_t cells_left() const { return left_; }
  /// Checks the rest of the row. Errors: corrupt.
  Status finish() {
    while (next()) {
    }
    return in_.failed() || !in_.at_end() ? malformed_row() : Status();
  }

 private:
  uint64_t get_count() {
    const uint64_t count = in_.varint();
    if (count > in_.remaining()) in_.fail();
    return in_.failed() ? 0 : count;
  }

  ByteReader in_;
  uint64_t left_ = 0;
  Cell cell_;
  bool has_cell_ = false;
};

}  // namespace

Result<bool> row_is_live(BytesView bytes, const DeletionTime& hidden_by, int64_t now_s,
                         std::span<const uint32_t> dropped) {
  // Most rows have a live marker, which stands at the front.
  if (hidden_by.none() && row_is_always_live(bytes)) return true;
  ByteReader in(bytes);
  Cell marker;
  if ((in.u8() & 1) && get_kind(in.u8(), marker)) {
    get_stamp(in, marker);
    if (!in.failed() && marker.is_live(now_s) && !hidden_by.hides(marker.timestamp_us)) return true;
  }
  Row row;
  CellReader cells(bytes, row);
  row.hide(hidden_by);
  bool is_live = row.is_live(now_s);
  while (!is_live && !row.needs_marker && cells.next()) {
    const Cell& cell = cells.cell();
    const bool is_hidden = !hidden_by.none() && hidden_by.hides(cell.timestamp_us);
    is_live = !is_hidden && cell.is_live(now_s) && std::ranges::find(dropped, cell.column) == dropped.end();
  }
  TRY_STATUS(cells.finish());
  return is_live;
}

int64_t first_deletion_s(BytesView bytes) {
  ByteReader in(bytes);
  int64_t first = INT64_MAX;
  Cell cell;
  const auto read_stamp = [&](uint8_t kind) {
    if (!get_kind(kind, cell)) in.fail();
    get_stamp(in, cell);
    if (cell.kind != Cell::Kind::live) first = std::min(first, cell.local_s);
  };
  const uint8_t flags = in.u8();
  if (flags & 1) read_stamp(in.u8());
  if (flags & 2) first = std::min(first, get_deletion(in).local_s);
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    in.varint();
    first = std::min(first, get_deletion(in).local_s);
  }
  for (uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    in.varint();
    const uint8_t kind = in.u8();
    read_stamp(kind);
    if (kind & 4) in.sized();
    if (cell.kind != Cell::Kind::tombstone) in.sized();
  }
  return in.failed() ? INT64_MIN : first;
}

bool row_supersedes(BytesView older, BytesView newer) {
  ByteReader old_in(older), new_in(newer);
  const uint8_t old_flags = old_in.u8(), new_flags = new_in.u8();
  if (old_flags > 1 || new_flags > 1 || old_flags > new_flags) return false;
  Cell old_cell, new_cell;
  const auto get = [](ByteReader& in, Cell& cell) {
    const uint8_t kind = in.u8();
    const bool plain = kind <= 2 && get_kind(kind, cell);
    get_stamp(in, cell);
    return plain;
  };
  if (new_flags == 1 && !get(new_in, new_cell)) return false;
  if (old_flags == 1 && (!get(old_in, old_cell) || old_cell.timestamp_us >= new_cell.timestamp_us)) return false;
  const uint64_t old_collections = old_in.varint(), new_collections = new_in.varint();
  if (old_collections > 0 || new_collections > 0) return false;
  uint64_t old_cells = old_in.varint(), new_cells = new_in.varint();
  for (; old_cells > 0; --old_cells) {
    const uint64_t column = old_in.varint();
    if (!get(old_in, old_cell)) return false;
    if (old_cell.kind != Cell::Kind::tombstone) old_in.sized();
    uint64_t new_column = 0;
    do {
      if (new_cells-- == 0) return false;
      new_column = new_in.varint();
      if (!get(new_in, new_cell)) return false;
      if (new_cell.kind != Cell::Kind::tombstone) new_in.sized();
    } while (new_column < column);
    if (new_column != column || old_cell.timestamp_us >= new_cell.timestamp_us) return false;
  }
  return !old_in.failed() && !new_in.failed() && old_in.at_end();
}

Status decode_row(BytesView bytes, Row& row) {
  CellReader cells(bytes, row);
  row.cells.reserve(cells.cells_left());
  while (cells.next()) {
    row.cells.push_back(cells.cell());
    if (bytes.size() >= large_row_bytes) spend_work(1);
  }
  return cells.finish();
}

Status check_row(BytesView bytes) {
  Row row;
  return CellReader(bytes, row).finish();
}

bool same_place(const Cell& a, const Cell& b) {
  return a.column == b.column && a.has_path == b.has_path && a.path == b.path;
}

bool before(const Cell& a, const Cell& b) {
  if (a.column != b.column) return a.column < b.column;
  if (a.has_path != b.has_path) return !a.has_path;
  return a.path < b.path;
}

const Cell& reconcile(const Cell& a, const Cell& b) {
  if (a.timestamp_us != b.timestamp_us) return a.timestamp_us > b.timestamp_us ? a : b;
  if (a.kind != b.kind) return a.kind > b.kind ? a : b;
  if (a.local_s != b.local_s) return a.local_s > b.local_s ? a : b;
  if (a.ttl_s != b.ttl_s) return a.ttl_s < b.ttl_s ? a : b;
  return a.value < b.value ? b : a;
}

bool Row::is_live(int64_t now_s, std::span<const uint32_t> dropped) const {
  if (has_marker && marker.is_live(now_s)) return true;
  return !needs_marker && std::ranges::any_of(cells, [&](const Cell& cell) {
    return cell.is_live(now_s) && std::ranges::find(dropped, cell.column) == dropped.end();
  });
}

bool Row::hides(const Cell& cell) const {
  if (!deletion.none() && deletion.hides(cell.timestamp_us)) return true;
  const auto found = std::ranges::lower_bound(collections, cell.column, {}, &CollectionDeletion::column);
  return found != collections.end() && found->column == cell.column && found->deletion.hides(cell.timestamp_us);
}

void Row::hide(const DeletionTime& by) {
  if (by.none()) return;
  if (has_marker && by.hides(marker.timestamp_us)) has_marker = false;
  if (!deletion.none() && by.hides(deletion.timestamp_us)) deletion = {};
  std::erase_if(collections, [&](const auto& entry) { return by.hides(entry.deletion.timestamp_us); });
  std::erase_if(cells, [&](const Cell& cell) { return by.hides(cell.timestamp_us); });
}

static std::vector<CollectionDeletion> merge_collections(const Row& a, const Row& b) {
  std::vector<CollectionDeletion> merged;
  merged.reserve(a.collections.size() + b.collections.size());
  std::ranges::merge(a.collections, b.collections, std::back_inserter(merged), {}, &CollectionDeletion::column,
                     &CollectionDeletion::column);
  size_t kept = 0;
  for (const auto& entry : merged) {
    if (kept > 0 && merged[kept - 1].column == entry.column) {
      merged[kept - 1].deletion = std::max(merged[kept - 1].deletion, entry.deletion);
    } else {
      merged[kept++] = entry;
    }
  }
  merged.resize(kept);
  return merged;
}

static std::vector<Cell> merge_cells(const std::vector<Cell>& a, const std::vector<Cell>& b) {
  std::vector<Cell> merged;
  merged.reserve(a.size() + b.size());
  auto left = a.begin(), right = b.begin();
  while (left != a.end() && right != b.end()) {
    if (before(*left, *right)) {
      merged.push_back(*left++);
    } else if (before(*right, *left)) {
      merged.push_back(*right++);
    } else {
      merged.push_back(reconcile(*left++, *right++));
    }
  }
  merged.insert(merged.end(), left, a.end());
  merged.insert(merged.end(), right, b.end());
  return merged;
}

Row merge_rows(const Row& a, const Row& b) {
  Row merged;
  merged.has_marker = a.has_marker || b.has_marker;
  merged.needs_marker = a.needs_marker || b.needs_marker;
  if (a.has_marker && b.has_marker) {
    merged.marker = reconcile(a.marker, b.marker);
  } else if (merged.has_marker) {
    merged.marker = a.has_marker ? a.marker : b.marker;
  }
  const DeletionTime deletion = std::max(a.deletion, b.deletion);
  merged.collections = merge_collections(a, b);
  merged.cells = merge_cells(a.cells, b.cells);
  merged.hide(deletion);
  merged.deletion = deletion;
  for (const auto& collection : merged.collections)
    std::erase_if(merged.cells, [&](const Cell& cell) {
      return cell.column == collection.column && collection.deletion.hides(cell.timestamp_us);
    });
  return merged;
}

/// Appends the cells that hold and that the row's deletions leave. Returns their number.
static uint64_t put_merged_cells(std::span<CellReader> versions, const Row& row, Bytes& bytes) {
  const auto is_later = [](const CellReader* a, const CellReader* b) { return before(b->cell(), a->cell()); };
  std::vector<CellReader*> heap;
  for (CellReader& version : versions)
    if (version.next()) heap.push_back(&version);
  std::ranges::make_heap(heap, is_later);
  const auto take_first = [&] {
    std::ranges::pop_heap(heap, is_later);
    const Cell cell = heap.back()->cell();
    if (heap.back()->next())
      std::ranges::push_heap(heap, is_later);
    else
      heap.pop_back();
    return cell;
  };
  PieceWriter out(bytes);
  uint64_t count = 0;
  while (!heap.empty()) {
    Cell cell = take_first();
    while (!heap.empty() && same_place(cell, heap.front()->cell())) cell = reconcile(cell, take_first());
    if (row.hides(cell)) continue;
    put_cell(out, cell);
    ++count;
  }
  return count;
}

Status merge_encoded_rows(std::span<const BytesView> versions, Bytes& out) {
  std::vector<CellReader> readers;
  readers.reserve(versions.size());
  Row merged, next;  // without cells
  size_t largest_bytes = 0;
  for (const BytesView version : versions) {
    readers.emplace_back(version, next);
    merged = merge_rows(merged, next);
    largest_bytes = std::max(largest_bytes, version.size());
  }
  out.reserve(out.size() + largest_bytes + large_row_bytes);
  encode_row(merged, out);
  const size_t count_at = out.size() - 1;  // of no cells so far
  Bytes count;
  ByteWriter(count).varint(put_merged_cells(readers, merged, out));
  out.replace(count_at, 1, count);
  for (CellReader& reader : readers) TRY_STATUS(reader.finish());
  return {};
}

}  // namespace asterism::tables
