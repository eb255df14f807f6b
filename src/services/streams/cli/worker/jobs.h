// What a worker does for its node.
#pragma once

#include "services/streams/cli/worker/duckdb.h"
#include "services/streams/parquet/parquet.pb.h"

namespace asterism::streams::parquet {

/// Of the input. Errors of all: those of DuckDb::run().
SqlResult<std::vector<wire::Column>> describe_input(const DuckDb& database);
/// Errors also: those of the plan, and of check_readable().
SqlResult<wire::Piece> scan_input(const DuckDb& database, const wire::Job& job);

/// Once, before write_output(). Errors: unsupported.
Status prepare_writing(const DuckDb& database);
Status prepare_scanning(const DuckDb& database);
/// Writes the rows that the node has. Errors also: those of put_row(), duplicate_column, feature_not_supported.
SqlResult<wire::Outcome> write_output(const DuckDb& database, const wire::Job& job);

}  // namespace asterism::streams::parquet
