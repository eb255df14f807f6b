// Follows a query: runs it again and again, and shows each result that differs from the one before.
#pragma once

#include "services/streams/cli/sql_options.h"

namespace asterism {

/// Ends at the bounds of `options` with an empty answer, or with an answer that has only a lasting error.
/// Errors: those of the first request; unavailable if the time was over before any result.
Task<Result<SqlAnswer>> follow_sql(SqlClient& client, const SqlOptions& options, std::string query);

}  // namespace asterism
