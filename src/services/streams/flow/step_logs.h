// The part of a step that takes the transactions of a database (docs/internals/database-logs.md). Pure.
#pragma once

#include "front/feeds/change_log.h"
#include "services/streams/flow/log_progress.h"
#include "services/streams/flow/step_feeds.h"

namespace asterism::streams {

/// The next transactions of a database, and the state that each of its readers in the flow has after them.
struct LogBatch {
  struct Table {
    std::vector<std::string> columns;
    bool is_spelled_alike = true;
  };
  struct Reader {
    FeedReader of;
    std::optional<size_t> table{};  // an index into `tables`; none if the reader takes no transaction
    proto::LogProgress after{};
    uint64_t passes_begun = 0, passes_ended = 0;
  };
  std::vector<Table> tables{};  // indexed by LoggedChange::table
  std::vector<Reader> readers{};
  std::vector<LoggedTransaction> transactions{};
};

/// Advances the reader past the change. Returns false if the reader has had the change already, or takes no changes.
bool take_change(proto::LogProgress& reader, const LoggedTransaction& transaction, const LoggedChange& change);
/// Notes that the reader has all changes of the transaction, or of this part of it.
void take_commit(proto::LogProgress& reader, const LoggedTransaction& transaction);

/// Applies whole transactions, but splits one that is larger than a wave. Returns where the next step continues.
SqlResult<std::optional<FeedPlace>> read_log(const StepOrder& order, const LogBatch& batch, FeedPlace place,
                                             StepState& state);

}  // namespace asterism::streams
