#include "services/streams/flow/row_blocks.h"

#include "engine/base/assert.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/row_list.h"

namespace asterism::streams {

namespace {

/// A lookup of one row reads its whole block.
constexpr size_t block_bytes = 8 << 10;
/// A longer row gains little, and would make its block's key long.
constexpr size_t packed_row_bytes_max = block_bytes / 8;
/// A step's rows are placed in stretches of this size. Each goes into blocks as a whole, or not at all.
constexpr size_t stretch_bytes = 4 * block_bytes, stretch_rows_min = 16;
/// The blocks that a stretch overlaps are written again. They may have so many times its size.
constexpr size_t rewriting_max = 3;
/// For all of a view's stretches in one step, so that a large step does not grow several times over.
constexpr size_t step_rewritten_bytes_max = 8 << 20;
/// A span's bounds are prefixes of rows, because each step stores them.
constexpr size_t span_bound_bytes_max = 32;
/// A scan reads so many bytes of blocks, and then the single rows among them.
constexpr size_t scanned_at_once_bytes = 2 * block_bytes;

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

  BytesView first_row() const {
    const BytesView first = ByteReader(value).sized();
    return first.empty() ? last_row : first;
  }

  /// The rows are views of this block.
  Status unpack_to(PackedRows& rows) const {
    ByteReader in(value);
    do {
      rows.push_back({.row = in.sized(), .weight = in.varint()});
    } while (!in.at_end());
    if (rows.back().row.empty()) rows.back().row = last_row;
    if (in.failed() || rows.back().row != last_row) return fail(ErrorCode::corrupt, "a block of rows is malformed");
    return {};
  }
};

/// Visits the blocks that end at `row` or behind it, while `visit` returns true.
Status scan_blocks(const OrderedMap& map, StoreId store, BytesView row, const auto& visit) {
  const Bytes prefix = layout::blocks(store);
  return map.scan(Bytes(prefix).append(row), after_prefix(prefix), [&](BytesView key, BytesView value) {
    return visit(StoredBlock{.last_row = Bytes(key.substr(prefix.size())), .value = Bytes(value)});
  });
}

void include_in_span(proto::KeyRange& span, BytesView least_row, BytesView greatest_row) {
  ASSERT(least_row <= greatest_row);
  if (span.to().empty() || least_row < span.from()) span.set_from(Bytes(least_row.substr(0, span_bound_bytes_max)));
  if (greatest_row >= span.to()) span.set_to(after_prefix(greatest_row.substr(0, span_bound_bytes_max)));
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
    const size_t end_bytes = all_bytes * number / count;
    for (; packed_bytes < end_bytes; ++next) {
      packed_bytes += size_in_block(*next);
      const bool is_last = packed_bytes >= end_bytes;
      out.sized(is_last ? BytesView() : next->row);
      out.varint(next->weight);
    }
    ASSERT(!value.empty());
    TRY_STATUS(overlay.put(layout::blocks(store).append(std::prev(next)->row), std::move(value)));
  }
  ASSERT(next == rows.end());
  return {};
}

/// A few rows are packed only if they continue a view that ends in a block. That keeps its two spans apart.
bool is_worth_packing(const PackedRows& stretch, const proto::RowSpans& spans) {
  if (stretch.size() >= stretch_rows_min) return true;
  const bool ends_in_block = spans.single().to() < spans.packed().to();
  return ends_in_block && !stretch.empty() && spans.packed().to() <= stretch.front().row;
}

/// False if the stretch is too thin among the stored blocks; then nothing is changed. It deducts what it writes again
/// from `rewritable_bytes`.
Result<bool> add_stretch(StoreId store, const PackedRows& stretch, size_t& rewritable_bytes, Overlay& overlay) {
  const size_t rewritten_bytes_max = std::min(rewriting_max * size_in_blocks(stretch), rewritable_bytes);
  std::vector<StoredBlock> overlapped;
  size_t rewritten_bytes = 0;
  TRY_STATUS(scan_blocks(overlay, store, stretch.front().row, [&](StoredBlock block) {
    if (block.first_row() > stretch.back().row) return false;
    rewritten_bytes += block.last_row.size() + block.value.size();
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

/// Scans [from, to) of the map, together with rows of blocks that lie in that range. Says whether to go on.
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

Result<proto::RowSpans> initial_row_spans(const OrderedMap& map, StoreId store) {
  const auto probe = [&](const Bytes& prefix, proto::KeyRange& span) {
    return map.scan(prefix, after_prefix(prefix), [&](BytesView, BytesView) {
      span.set_to("\xff");  // no row begins with this byte
      return false;
    });
  };
  proto::RowSpans spans;
  TRY_STATUS(probe(layout::blocks(store), *spans.mutable_packed()));
  TRY_STATUS(probe(layout::rows(store), *spans.mutable_single()));
  return spans;
}

void widen_span(proto::KeyRange& span, const SortedWeights& rows) {
  if (rows.empty()) return;
  const auto [least, greatest] = std::ranges::minmax(rows);
  include_in_span(span, least.first, greatest.first);
}

Result<SortedWeights> add_to_blocks(StoreId store, const SortedWeights& rows, proto::RowSpans& spans,
                                    Overlay& overlay) {
  SortedWeights others;
  size_t rewritable_bytes = step_rewritten_bytes_max;
  // Rows that come in no order are too thin everywhere, and each try reads blocks. So tries that fail become rarer.
  size_t failures = 0, stretches_to_skip = 0;
  for (auto next = rows.begin(); next != rows.end();) {
    PackedRows stretch;
    for (size_t bytes = 0; next != rows.end(); ++next) {
      const bool is_rest_short = std::cmp_less(rows.end() - next, stretch_rows_min);
      if (bytes >= stretch_bytes && !is_rest_short) break;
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
    } else if (is_worth_packing(stretch, spans)) {
      TRY(is_added, add_stretch(store, stretch, rewritable_bytes, overlay));
      failures = is_added ? 0 : failures + 1;
      stretches_to_skip = failures * failures / 2;
    }
    if (is_added) {
      include_in_span(*spans.mutable_packed(), stretch.front().row, stretch.back().row);
      continue;
    }
    for (const PackedRow& packed : stretch) others.emplace_back(packed.row, static_cast<int64_t>(packed.weight));
  }
  return others;
}

Status scan_unpacked(const OrderedMap& map, BytesView from, BytesView to, const OrderedMap::Visit& visit,
                     const proto::RowSpans* spans) {
  const std::optional<StoreId> store = layout::store_of_data(from);
  if (!store) return map.scan(from, to, visit);
  const Bytes prefix = layout::rows(*store);
  const auto misses = [&](const proto::KeyRange& span) {
    return to <= prefix + span.from() || prefix + span.to() <= from;
  };
  const bool spans_apply = spans != nullptr && prefix <= from && to <= after_prefix(prefix);
  if (spans_apply && misses(spans->packed())) return map.scan(from, to, visit);
  const InMemoryMap nothing;
  const OrderedMap& singles = spans_apply && misses(spans->single()) ? nothing : map;

  Bytes next = std::max(Bytes(from), after_prefix(layout::blocks(*store)));
  while (next < to && next < after_prefix(prefix) && prefix < to) {
    const BytesView first_row = next.starts_with(prefix) ? BytesView(next).substr(prefix.size()) : BytesView();
    std::vector<StoredBlock> blocks;
    size_t bytes = 0;
    Bytes stop;
    TRY_STATUS(scan_blocks(map, *store, first_row, [&](StoredBlock block) {
      stop = std::min(prefix + block.last_row + '\0', Bytes(to));
      bytes += block.last_row.size() + block.value.size();
      blocks.push_back(std::move(block));
      return stop < to && bytes < scanned_at_once_bytes;
    }));
    if (blocks.empty()) break;
    const bool are_last_blocks = bytes < scanned_at_once_bytes;
    if (are_last_blocks) stop = to;
    PackedRows rows;
    for (const StoredBlock& block : blocks) TRY_STATUS(block.unpack_to(rows));
    const std::span wanted(std::ranges::lower_bound(rows, first_row, {}, &PackedRow::row), rows.end());
    TRY(const bool goes_on, scan_beside_block(singles, *store, next, stop, wanted, visit));
    if (!goes_on) return {};
    next = std::move(stop);
  }
  return next < to ? singles.scan(next, to, visit) : Status();
}

}  // namespace asterism::streams
