#include "services/streams/flow/row_blocks.h"

#include "engine/base/assert.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

namespace {

/// A lookup of one row reads its whole block.
constexpr size_t block_bytes = 8 << 10;
/// A longer row gains little, and would be repeated in its block's key.
constexpr size_t packed_row_bytes_max = block_bytes / 8;
/// A step's rows are placed in stretches of this size. Each goes into blocks as a whole, or not at all.
constexpr size_t stretch_bytes = 4 * block_bytes, stretch_rows_min = 16;
/// The blocks that a stretch overlaps are written again. They may have so many times its size.
constexpr size_t rewriting_max = 3;
/// For all of a view's stretches in one step, so that a large step does not grow several times over.
constexpr size_t step_rewritten_bytes_max = 8 << 20;

struct PackedRow {
  BytesView row;
  uint64_t weight = 0;
};
using PackedRows = std::vector<PackedRow>;

/// The constant keeps a block of very short rows quick to pass.
size_t size_in_block(const PackedRow& packed) { return packed.row.size() + 16; }

size_t size_in_blocks(const PackedRows& rows) {
  size_t bytes = 0;
  for (const PackedRow& packed : rows) bytes += size_in_block(packed);
  return bytes;
}

struct StoredBlock {
  Bytes last_row;
  Bytes value;

  BytesView first_row() const { return ByteReader(value).sized(); }

  /// The rows are views of `value`.
  Status unpack_to(PackedRows& rows) const {
    ByteReader in(value);
    do {
      rows.push_back({.row = in.sized(), .weight = in.varint()});
    } while (!in.at_end());
    if (in.failed() || rows.back().row != last_row) return fail(ErrorCode::corrupt, "a block of rows is malformed");
    return {};
  }
};

/// Visits the blocks that end at `row` or behind it, while `visit` returns true.
Status scan_blocks(const OrderedMap& map, StoreId store, BytesView row, const auto& visit) {
  const Bytes prefix = layout::blocks(store);
  return map.scan(Bytes(prefix).append(row), layout::end_of(prefix), [&](BytesView key, BytesView value) {
    return visit(StoredBlock{.last_row = Bytes(key.substr(prefix.size())), .value = Bytes(value)});
  });
}

/// Both are in order, and have each row once.
PackedRows merge_packed(const PackedRows& stored, const PackedRows& added) {
  PackedRows merged;
  merged.reserve(stored.size() + added.size());
  auto next = stored.begin();
  for (const PackedRow& packed : added) {
    while (next != stored.end() && next->row < packed.row) merged.push_back(*next++);
    merged.push_back(packed);
    if (next != stored.end() && next->row == packed.row) merged.back().weight += next++->weight;
  }
  merged.insert(merged.end(), next, stored.end());
  return merged;
}

/// As few blocks as hold the rows, of equal size.
Status put_blocks(StoreId store, const PackedRows& rows, Overlay& overlay) {
  const size_t all_bytes = size_in_blocks(rows);
  const size_t count = (all_bytes + block_bytes - 1) / block_bytes;
  auto next = rows.begin();
  size_t packed_bytes = 0;
  for (size_t number = 1; number <= count; ++number) {
    Bytes value;
    value.reserve(all_bytes / count);
    ByteWriter out(value);
    for (; packed_bytes < all_bytes * number / count; ++next) {
      out.sized(next->row);
      out.varint(next->weight);
      packed_bytes += size_in_block(*next);
    }
    ASSERT(!value.empty());
    TRY_STATUS(overlay.put(layout::blocks(store).append(std::prev(next)->row), std::move(value)));
  }
  ASSERT(next == rows.end());
  return {};
}

/// False if the stretch is too thin among the stored blocks; then nothing is changed. It deducts what it writes again
/// from `rewritable_bytes`.
Result<bool> add_stretch(StoreId store, const PackedRows& stretch, size_t& rewritable_bytes, Overlay& overlay) {
  if (stretch.size() < stretch_rows_min) return false;
  const size_t rewritten_bytes_max = std::min(rewriting_max * size_in_blocks(stretch), rewritable_bytes);
  std::vector<StoredBlock> overlapped;
  size_t rewritten_bytes = 0;
  TRY_STATUS(scan_blocks(overlay, store, stretch.front().row, [&](StoredBlock block) {
    if (block.first_row() > stretch.back().row) return false;
    rewritten_bytes += block.value.size();
    overlapped.push_back(std::move(block));
    return rewritten_bytes <= rewritten_bytes_max;
  }));
  if (rewritten_bytes > rewritten_bytes_max) return false;
  rewritable_bytes -= rewritten_bytes;

  PackedRows stored;
  for (const StoredBlock& block : overlapped) {
    TRY_STATUS(block.unpack_to(stored));
    TRY_STATUS(overlay.put(layout::blocks(store) + block.last_row, std::nullopt));
  }
  TRY_STATUS(put_blocks(store, merge_packed(stored, stretch), overlay));
  return true;
}

/// Scans [from, to) of the map, together with rows of a block that lie in that range. Says whether to go on.
Result<bool> scan_beside_block(const OrderedMap& map, StoreId store, BytesView from, BytesView to,
                               std::span<const PackedRow> rows, const OrderedMap::Visit& visit) {
  Bytes packed_key = layout::rows(store);
  const auto next_is_before = [&](BytesView key) {
    if (rows.empty()) return false;
    packed_key.resize(layout::row_prefix_bytes);
    packed_key.append(rows.front().row);
    return packed_key < key;
  };
  const auto take_weight = [&] { return std::exchange(rows, rows.subspan(1)).front().weight; };
  bool goes_on = true;
  const auto visit_rows_before = [&](BytesView key) {
    while (goes_on && next_is_before(key)) goes_on = visit(packed_key, stored_value(take_weight()));
  };
  TRY_STATUS(map.scan(from, to, [&](BytesView key, BytesView value) {
    visit_rows_before(key);
    if (!goes_on) return false;
    const bool is_in_both = !rows.empty() && packed_key == key;
    goes_on = is_in_both ? visit(key, stored_value(ByteReader(value).varint() + take_weight())) : visit(key, value);
    return goes_on;
  }));
  visit_rows_before(to);
  return goes_on;
}

}  // namespace

Result<SortedWeights> add_to_blocks(StoreId store, const SortedWeights& rows, Overlay& overlay) {
  SortedWeights others;
  size_t rewritable_bytes = step_rewritten_bytes_max;
  // Rows that come in no order are too thin everywhere, and each try reads blocks. So tries that fail become rarer.
  size_t failures = 0, stretches_to_skip = 0;
  for (auto next = rows.begin(); next != rows.end();) {
    PackedRows stretch;
    for (size_t bytes = 0; next != rows.end() && bytes < stretch_bytes; ++next) {
      const auto& [row, weight] = *next;
      ASSERT(weight > 0);
      if (row.size() > packed_row_bytes_max) {
        others.push_back(*next);
        continue;
      }
      stretch.push_back({.row = row, .weight = static_cast<uint64_t>(weight)});
      bytes += size_in_block(stretch.back());
    }
    bool is_added = false;
    if (stretches_to_skip > 0) {
      --stretches_to_skip;
    } else {
      TRY(is_added, add_stretch(store, stretch, rewritable_bytes, overlay));
      failures = is_added ? 0 : failures + 1;
      stretches_to_skip = failures * failures / 2;
    }
    if (is_added) continue;
    for (const PackedRow& packed : stretch) others.emplace_back(packed.row, static_cast<int64_t>(packed.weight));
  }
  return others;
}

Status scan_unpacked(const OrderedMap& map, BytesView from, BytesView to, const OrderedMap::Visit& visit) {
  const std::optional<StoreId> store = layout::store_of_data(from);
  if (!store) return map.scan(from, to, visit);
  const Bytes prefix = layout::rows(*store);
  Bytes next = std::max(Bytes(from), layout::end_of(layout::blocks(*store)));
  while (next < to && next < layout::end_of(prefix) && prefix < to) {
    const BytesView first_row = next.starts_with(prefix) ? BytesView(next).substr(prefix.size()) : BytesView();
    std::optional<StoredBlock> block;
    TRY_STATUS(scan_blocks(map, *store, first_row, [&](StoredBlock found) {
      block = std::move(found);
      return false;
    }));
    if (!block) break;
    PackedRows rows;
    TRY_STATUS(block->unpack_to(rows));
    const std::span wanted(std::ranges::lower_bound(rows, first_row, {}, &PackedRow::row), rows.end());
    Bytes stop = std::min(prefix + block->last_row + '\0', Bytes(to));
    TRY(const bool goes_on, scan_beside_block(map, *store, next, stop, wanted, visit));
    if (!goes_on) return {};
    next = std::move(stop);
  }
  return next < to ? map.scan(next, to, visit) : Status();
}

}  // namespace asterism::streams
