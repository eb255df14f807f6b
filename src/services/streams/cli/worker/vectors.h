// Moves values out of DuckDB's vectors, and into them.
#pragma once

#include <span>

#include "services/streams/cli/worker/duckdb.h"
#include "services/streams/parquet/duck_types.h"
#include "services/streams/types/value.h"

namespace asterism::streams::parquet {

/// `types` are the chunk's column types. Errors: those for a value that its SQL type rejects, such as text with a NUL.
SqlResult<std::vector<Row>> rows_of_chunk(Handle chunk, std::span<const DuckType> types);

/// Sets one row of a chunk, and never rounds a value. The row must have no interval. Errors:
/// numeric_value_out_of_range, datetime_field_overflow, out_of_memory.
SqlStatus put_row(Handle chunk, size_t index, std::span<const DuckType> types, const Row& row);

}  // namespace asterism::streams::parquet
