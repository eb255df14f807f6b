// Carries rows from the client, or from the first shard, to the shards that keep them. Errors are those of
// sql_errors.h.
#pragma once

#include "services/databases/shards/routing/copy_rows.h"
#include "services/databases/shards/session/session_shards.h"

namespace asterism::databases::shards {

std::vector<size_t> all_shards(const SessionShards& shards);

/// Passes the client's COPY data to the shards in `copying`, which await it, and returns the command tag. Without
/// `rows`, `copying` has one shard, which gets all data.
Task<Result<std::string>> pass_copy_data(MessagePipe& client, SessionShards& shards, std::vector<size_t> copying,
                                         CopyRows* rows);
/// Aborts the COPY on those shards, and returns `cause` as the error.
Task<Status> give_up_copy(SessionShards& shards, std::vector<size_t> copying, Error cause);

// For the functions below, all links must be open, and there must be a transaction.
/// Repeats on the other shards the changes to reference tables that the first shard has captured.
Task<Status> repeat_reference_changes(SessionShards& shards);
/// Moves the rows of the tables that the last statement has distributed or undistributed.
Task<Status> distribute_rows(SessionShards& shards);
/// Fails if a reference table that the transaction altered differs between shards, as after a volatile default.
Task<Status> compare_reference_tables(SessionShards& shards);

}  // namespace asterism::databases::shards
