// A step's changes by key, and rows as they are stored under a key.
#pragma once

#include "services/streams/dataflow/step.h"

namespace asterism::streams {

/// The changes whose key columns are equal; null equals null.
struct KeyGroup {
  Bytes key;  // append_key() of those columns
  std::vector<const Change*> changes{};
};

/// Groups are in the order of their first changes, and none is empty. Changes of weight 0 are left out.
SqlResult<std::vector<KeyGroup>> group_by_key(std::span<const Change> changes, std::span<const uint32_t> columns);

/// A change with bytes that tell its row from the others.
struct EncodedChange {
  Bytes bytes;
  const Row* row = nullptr;
  int64_t weight = 0;
};

/// Sorts by the bytes, merges equal ones, and removes those that cancel out. Errors: program_limit_exceeded.
SqlStatus sort_and_merge(std::vector<EncodedChange>& changes);

/// Encodes the rows that are stored under a key without the columns that the key tells exactly.
class KeyedRowCodec {
 public:
  KeyedRowCodec(std::span<const Type> types, std::span<const uint32_t> key_columns);

  /// Rows of one key sort as by append_row().
  void append(const Row& row, Bytes& out);
  /// `sample` is a row with the same key, which it has in `sample_key_columns`. A join's tag may follow the row.
  /// Errors: data_corrupted.
  SqlResult<Row> decode(BytesView bytes, const Row& sample, std::span<const uint32_t> sample_key_columns) const;

 private:
  size_t width_;
  std::span<const uint32_t> key_columns_;
  std::vector<uint32_t> stored_columns_;
  std::vector<Type> stored_types_;
  Row scratch_;
  Bytes encoded_;  // keeps its memory, so that the caller's string grows only once
};

}  // namespace asterism::streams
