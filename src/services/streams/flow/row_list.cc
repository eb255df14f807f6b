#include "services/streams/flow/row_list.h"

namespace asterism::streams {

void append_change(int64_t weight, BytesView encoded_row, Bytes& list) {
  ByteWriter out(list);
  out.varint(static_cast<uint64_t>(weight) << 1 ^ static_cast<uint64_t>(weight >> 63));
  out.raw(encoded_row);
}

Result<Changes> take_changes(BytesView& list, size_t count) {
  Changes changes;
  ByteReader in(list);
  while (!in.at_end() && changes.size() < count) {
    const uint64_t zigzag = in.varint();
    TRY(Row row, read_row(in));
    changes.push_back(
        {.row = std::move(row), .weight = static_cast<int64_t>(zigzag >> 1) ^ -static_cast<int64_t>(zigzag & 1)});
  }
  list = in.rest();
  return changes;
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

Result<Change> read_stored_row(BytesView key, BytesView value) {
  ByteReader in(value);
  const auto weight = static_cast<int64_t>(in.varint());
  if (weight <= 0) return fail(ErrorCode::corrupt, "a stored row has the weight {}", weight);
  if (in.at_end()) in = ByteReader(key);
  TRY(Row row, read_row(in));
  return Change{.row = std::move(row), .weight = weight};
}

}  // namespace asterism::streams
