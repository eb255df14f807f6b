// Rows with their weights: as writes and feeds carry them, and as a flow stores them. Pure.
#pragma once

#include "services/streams/dataflow/dataflow.h"
#include "services/streams/sql/catalog.h"

namespace asterism::streams {

/// A row list has, for each change, the weight as a varint in zigzag order and append_row().
void append_change(int64_t weight, BytesView encoded_row, Bytes& list);
void append_change(int64_t weight, const Row& row, Bytes& list);
/// Takes up to `count` changes off the list. Errors: corrupt.
Result<Changes> take_changes(BytesView& list, size_t count = SIZE_MAX);

/// A table stores and passes on a row without the added columns at its end that have their added values, so ALTER TABLE
/// changes no stored row. This is the number of the others.
size_t stored_width(const Relation& table, const Row& row);
/// Gives a stored row the first `width` columns of its relation.
void set_width(const Relation& relation, size_t width, Row& row);

/// A stored row's key is append_row(), or append_key() of each column of a primary key. Its value is the weight as a
/// varint, followed by append_row() if the key is not that.
Bytes key_of_row(const Relation& relation, const Row& row);
Bytes stored_value(uint64_t weight, BytesView encoded_row = {});
/// The key is without its prefix. Errors: corrupt.
Result<Change> read_stored_row(BytesView key, BytesView value, const std::vector<bool>& needed = {});
/// Of a pair list of such keys, with their prefixes. Errors: corrupt.
Result<Changes> read_stored_rows(BytesView pairs, const std::vector<bool>& needed = {});

}  // namespace asterism::streams
