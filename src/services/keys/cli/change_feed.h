// Gathers the names of the keys that change in a keyspace of this cluster (services/keys/redis/move_routes.h).
#pragma once

#include <set>

#include "engine/runtime/task_group.h"
#include "services/keys/cli/keys_client.h"

namespace asterism {

/// It asks whenever the core runs, through any node. The core must outlive it.
class ChangeFeed {
 public:
  /// Of the names that were not taken.
  static constexpr size_t bytes_max = 1 << 30;

  struct Changes {
    /// By group. A name may be of any database.
    std::map<uint32_t, std::set<Bytes>> names{};
    /// Any key may have changed: a database was flushed or swapped, or the subscription was lost.
    bool concerns_all = false;
    /// Together with those taken earlier, they have every change before this time.
    Instant complete_until{};
  };

  ChangeFeed(RealCore& core, KeysClient client) : core_(core), client_(std::move(client)), tasks_(core.executor()) {}

  /// All changes behind its end will be told. Errors: those of KeysClient.
  Task<Status> start();
  Instant complete_until() const { return changes_.complete_until; }
  /// Errors: those of KeysClient; too_large.
  Result<Changes> take();

 private:
  Task<Status> subscribe();
  Task<void> keep_asking();
  Task<Result<bool>> ask();
  Status note(const boost::json::object& of_group);

  RealCore& core_;
  KeysClient client_;
  boost::json::object question_;
  Changes changes_;
  size_t bytes_ = 0;
  Status asking_;  // its error is final
  TaskGroup tasks_;
};

}  // namespace asterism
