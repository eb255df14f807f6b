// Fields of lines, and the options of Unix sort (-k2,2nr) by which Hadoop Streaming orders and partitions keys.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/base/result.h"

namespace asterism::jobs {

inline constexpr size_t key_fields_max = 16;

/// Splits a line into key and value at its nth separator. A line with fewer is all key.
struct KeySplit {
  std::string separator = "\t";
  uint32_t fields = 1;
  std::pair<BytesView, BytesView> operator()(BytesView line) const;
};

/// One -k option. Fields and characters count from 1; a last one of 0 is the end.
struct KeyField {
  uint32_t first_field = 1, first_character = 1, last_field = 0, last_character = 0;
  bool numeric = false, reverse = false;
};

/// Errors: invalid_argument.
Result<std::vector<KeyField>> parse_key_fields(std::string_view options);

/// Appends bytes whose plain order is the order of keys by these fields. None is a prefix of another.
void append_order(Bytes& out, BytesView key, const std::vector<KeyField>& fields, BytesView separator);
/// The same for the values of a record, with numbers as Numeral reads them. `separator` joins the values of a range.
void append_record_order(Bytes& out, std::span<const BytesView> values, const KeyField& field, char separator);
/// The same for one text in ascending order.
void append_text_order(Bytes& out, BytesView text);

/// As Hadoop's HashPartitioner.
uint32_t hash_partition(BytesView key, uint32_t partitions);
/// As Hadoop's KeyFieldBasedPartitioner.
uint32_t field_partition(BytesView key, const std::vector<KeyField>& fields, BytesView separator, uint32_t partitions);

}  // namespace asterism::jobs
