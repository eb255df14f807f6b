// Runs a statement that waits for a view, for as long as the view needs.
#pragma once

#include "services/streams/cli/sql_client.h"
#include "services/streams/cli/sql_script.h"

namespace asterism {

/// Shows the view's progress on standard error meanwhile, which it asks `watcher` for.
Task<Result<SqlAnswer>> run_with_view_progress(SqlClient& client, SqlClient& watcher, SqlRequest request,
                                               SqlViewWait view);

}  // namespace asterism
