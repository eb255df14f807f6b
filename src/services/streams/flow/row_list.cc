#include "services/streams/flow/row_list.h"

#include "engine/base/assert.h"
#include "services/streams/flow/layout.h"
#include "services/streams/flow/pair_list.h"

namespace asterism::streams {

void append_change(int64_t weight, BytesView encoded_row, Bytes& list) {
  ByteWriter out(list);
  out.varint(to_zigzag(weight));
  out.raw(encoded_row);
}

void append_change(int64_t weight, const Row& row, Bytes& list) {
  ByteWriter(list).varint(to_zigzag(weight));
  append_row(row, list);
}

Result<Changes> take_changes(BytesView& list, size_t count) {
  Changes changes;
  ByteReader in(list);
  while (!in.at_end() && changes.size() < count) {
    const int64_t weight = from_zigzag(in.varint());
    TRY(Row row, read_row(in));
    changes.push_back({.row = std::move(row), .weight = weight});
  }
  list = in.rest();
  return changes;
}

size_t stored_width(const Relation& table, const Row& row) {
  const auto spelled = [](const Value& value) {
    Bytes bytes;
    append_row({value}, bytes);
    return bytes;
  };
  const size_t first = first_width(table);
  size_t width = row.size();
  while (width > first && spelled(row[width - 1]) == spelled(table.added_values[width - 1 - first])) --width;
  return width;
}

void set_width(const Relation& relation, size_t width, Row& row) {
  ASSERT(width <= relation.columns.size() && row.size() >= first_width(relation));
  while (row.size() < width) row.push_back(relation.added_values[row.size() - first_width(relation)]);
  row.resize(width);
}

Bytes key_of_row(const Relation& relation, const Row& row) {
  Bytes key;
  if (relation.primary_key.empty()) append_row(row, key);
  for (const uint32_t column : relation.primary_key) append_key(row[column], key);
  return key;
}

Bytes stored_value(uint64_t weight, BytesView encoded_row) {
  Bytes value;
  ByteWriter(value).varint(weight);
  value.append(encoded_row);
  return value;
}

Result<Change> read_stored_row(BytesView key, BytesView value, const std::vector<bool>& needed) {
  ByteReader in(value);
  const auto weight = static_cast<int64_t>(in.varint());
  if (weight <= 0) return fail(ErrorCode::corrupt, "a stored row has the weight {}", weight);
  if (in.at_end()) in = ByteReader(key);
  TRY(Row row, read_row(in, needed));
  return Change{.row = std::move(row), .weight = weight};
}

Result<Changes> read_stored_rows(BytesView pairs, const std::vector<bool>& needed) {
  Changes rows;
  for (PairListReader in(pairs); !in.at_end();) {
    TRY_STATUS(in.next());
    TRY(Change row, read_stored_row(in.key().substr(layout::row_prefix_bytes), in.value().value_or(""), needed));
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace asterism::streams
