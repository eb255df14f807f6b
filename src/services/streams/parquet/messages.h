// Columns and errors as parquet.proto has them.
#pragma once

#include "engine/base/bytes.h"
#include "services/streams/parquet/parquet.pb.h"
#include "services/streams/types/error.h"
#include "services/streams/types/type.h"

namespace asterism::streams::parquet {

/// The hidden command of this program that is a worker.
inline constexpr std::string_view worker_command = "parquet-worker";

/// A message between a node and its worker is its length in four bytes, little-endian, and at most so many bytes.
inline constexpr size_t message_bytes_max = 48 << 20;

/// Iceberg's fields for a row's file and its number there. No file stores them.
inline constexpr int32_t file_field_id = 2147483646, position_field_id = 2147483645;
constexpr bool is_place_field(int32_t id) { return id == file_field_id || id == position_field_id; }

/// `rows` has a bit for each of a file's first rows.
inline bool is_deleted(BytesView rows, uint64_t row) {
  return row / 8 < rows.size() && (rows[row / 8] >> row % 8 & 1) != 0;
}
inline void set_deleted(Bytes& rows, uint64_t row) {
  if (row / 8 >= rows.size()) rows.resize(row / 8 + 1);
  rows[row / 8] = static_cast<char>(rows[row / 8] | 1 << row % 8);
}

wire::Column to_wire(const Column& column);
/// Errors: corrupt.
Result<Column> from_wire(const wire::Column& column);

wire::Outcome outcome_of(const SqlError& error);
SqlStatus status_of(const wire::Outcome& outcome);

/// The place of the file's column that has this name, or else has it in another letter case.
std::optional<size_t> find_column(const std::vector<wire::Column>& of_file, std::string_view name);
/// That a table's column can have the values of the file's. Errors: feature_not_supported, datatype_mismatch.
SqlStatus check_readable(const wire::Column& of_file, Type wanted);

}  // namespace asterism::streams::parquet
