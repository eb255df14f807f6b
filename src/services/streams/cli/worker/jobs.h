// What a worker does for its node.
#pragma once

#include "services/streams/cli/worker/duckdb.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::parquet {

/// Returns the columns of the input file. Errors of all functions here: those of DuckDb::run().
SqlResult<std::vector<wire::Column>> describe_input(const DuckDb& database);
/// Errors also: those of the plan, and of check_readable().
SqlResult<wire::Piece> scan_input(const DuckDb& database, const wire::Job& job);

/// These two register the DuckDB functions that jobs need. Call each once, before the first job. Errors: unsupported.
Status prepare_writing(const DuckDb& database);
Status prepare_scanning(const DuckDb& database);
/// Writes the rows that the node sends. Errors also: those of put_row(), duplicate_column, feature_not_supported.
SqlResult<wire::Outcome> write_output(const DuckDb& database, const wire::Job& job);

}  // namespace asterism::streams::parquet
