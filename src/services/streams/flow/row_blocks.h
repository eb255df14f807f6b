// Stores neighbouring rows of a view that only appends under one key, so that a row costs no read and no write of its
// own. Pure.
//
// A block has rows in their order, each as append_row() with its length, and its weight as a varint. Its key is
// layout::blocks() followed by its last row, for which the value may have an empty row. Blocks do not overlap. A row
// may also have a key of its own below layout::rows(); then its two weights add up.
#pragma once

#include "services/streams/flow/outbox.h"

namespace asterism::streams {

/// For a store whose progress has no spans: a kind of rows that it has spans everything. Errors: those of the map.
Result<proto::RowSpans> initial_row_spans(const OrderedMap& map, StoreId store);
/// Extends the span so that it includes the rows, which may be in any order.
void widen_span(proto::KeyRange& span, const SortedWeights& rows);

/// Adds rows to the store's blocks where that costs less than a key for each, and widens the packed span. Returns the
/// other rows, which the caller must store. All weights are positive. Errors: corrupt, and those of the overlay.
Result<SortedWeights> add_to_blocks(StoreId store, const SortedWeights& rows, proto::RowSpans& spans, Overlay& overlay);

/// Scans the map as if it had no blocks, and each row had its own key. The range is within the layout::data() of one
/// store, or has no such key. `spans` are that store's in this map; a range of rows that meets only one of them needs
/// one seek instead of two. Errors: corrupt, and those of the map.
Status scan_unpacked(const OrderedMap& map, BytesView from, BytesView to, const OrderedMap::Visit& visit,
                     const proto::RowSpans* spans = nullptr);

}  // namespace asterism::streams
