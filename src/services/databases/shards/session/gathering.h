// Answers the connections of the gatherer's postgres_fdw from the session's own links. So a read across shards has the
// session's role, settings and uncommitted rows. See docs/internals/database-shards.md#reads-across-shards.
#pragma once

#include "services/databases/shards/session/session_shards.h"

namespace asterism::databases::shards {

/// Between these two texts, a server prints values so that another server reads them back unchanged.
inline constexpr std::string_view begin_exact_output =
    "SAVEPOINT asterism_exact; SET LOCAL DateStyle = ISO; SET LOCAL IntervalStyle = postgres; SET LOCAL "
    "extra_float_digits = 3";
inline constexpr std::string_view end_exact_output = "ROLLBACK TO asterism_exact; RELEASE asterism_exact";

class Gathering {
 public:
  /// The references must outlive this object.
  Gathering(SessionShards& shards, WaitQueue& arrived)
      : shards_(shards), arrived_(arrived), connections_(shards.database.context.executor) {}

  /// Serves a connection of postgres_fdw to that shard. Errors: overloaded; not_found.
  Status connect(std::shared_ptr<Stream> stream, size_t shard);
  /// Waits for the gatherer's queued batches, and lends it the other links meanwhile. Those links must be open.
  Task<Result<Reply>> finish();

 private:
  Task<void> serve(std::shared_ptr<Stream> stream, size_t shard);
  Task<Status> answer_batch(MessagePipe& wrapper, size_t shard, char& status);
  Task<Status> pass_on(MessagePipe& wrapper, size_t shard, Bytes requests, bool fetches);

  SessionShards& shards_;
  WaitQueue& arrived_;
  bool is_lending_ = false;
  Semaphore using_links_{1};
  Status lost_;  // the error of a link that was lost while it was lent
  TaskGroup connections_;
};

}  // namespace asterism::databases::shards
