// Runs a statement and shows its progress. One that waits for a view does so for as long as the view needs.
#pragma once

#include "services/streams/cli/sql_client.h"
#include "services/streams/cli/sql_script.h"

namespace asterism {

/// Shows the view's progress on standard error meanwhile, which it asks `watcher` for.
Task<Result<SqlAnswer>> run_with_view_progress(SqlClient& client, SqlClient& watcher, SqlRequest request,
                                               SqlViewWait view);

/// Likewise for the splits of its scans, on a terminal.
Task<Result<SqlAnswer>> run_with_scan_progress(SqlClient& client, SqlClient& watcher, SqlRequest request);

}  // namespace asterism
