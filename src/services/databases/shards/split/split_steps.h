// The steps SPLIT and SETTLE of the directory's change. See docs/internals/database-shards.md#splits.
#pragma once

#include "services/databases/shards/split/shard_hold.h"

namespace asterism::databases::shards {

/// Copies the moving half of the rows from scratch, and makes the cut. Runs on the target's primary. Does nothing after
/// an earlier attempt's cut. Errors: wrong_epoch if another attempt may succeed.
Task<Status> copy_and_cut(SplitAttempt& attempt, Sessions& sessions, ServerRun& target);
/// Makes sure that no cut follows, and leaves the source as an ordinary shard. Yields whether there has been a cut.
Task<Result<bool>> settle_split(SplitAttempt& attempt);

}  // namespace asterism::databases::shards
