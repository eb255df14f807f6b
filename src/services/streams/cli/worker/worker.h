// The process in which DuckDB runs.
#pragma once

namespace asterism::streams::parquet {

/// Runs the node's jobs one at a time, until the node closes the connection.
int run_worker();

}  // namespace asterism::streams::parquet
