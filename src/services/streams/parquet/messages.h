// Converts columns and errors to and from the messages of parquet.proto.
#pragma once

#include "engine/base/bytes.h"
#include "services/streams/parquet/parquet.pb.h"
#include "services/streams/types/error.h"
#include "services/streams/types/type.h"

namespace asterism::streams::parquet {

/// The hidden command that runs this program as a worker.
inline constexpr std::string_view worker_command = "parquet-worker";

/// The size limit of a message between a node and its worker. A 4-byte little-endian length precedes each message.
inline constexpr size_t message_bytes_max = 48 << 20;

/// Iceberg's field ids for a row's file and for the row's position in that file. No file stores these fields.
inline constexpr int32_t file_field_id = 2147483646, position_field_id = 2147483645;
constexpr bool is_place_field(int32_t id) { return id == file_field_id || id == position_field_id; }

/// `rows` is a bitmap of a file's deleted rows. Rows beyond its end are not deleted.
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

/// Returns the index of the file's column `name`. Without an exact match, letter case is ignored.
std::optional<size_t> find_column(const std::vector<wire::Column>& of_file, std::string_view name);
/// Checks that the file's column can be read as the type `wanted`. Errors: feature_not_supported, datatype_mismatch.
SqlStatus check_readable(const wire::Column& of_file, Type wanted);

}  // namespace asterism::streams::parquet
