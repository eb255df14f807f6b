// Lets databases discard the parts of their logs that all views have read, and the logs that no view needs.
#pragma once

#include "front/feeds/change_log.h"
#include "services/streams/database/flow_client.h"

namespace asterism::streams {

/// The keeper acts only on the node that leads the metadata log. Two keepers that act at once do no harm.
class LogKeeper {
 public:
  /// The arguments must outlive it.
  LogKeeper(Flows& flows, FlowClient& client) : flows_(flows), client_(client), tasks_(flows.context.executor) {}

  void start();
  void stop() { tasks_.cancel(); }

 private:
  using Needs = std::vector<ChangeLogs::ShardNeeds>;

  Task<void> run(ChangeLogs& logs);
  Task<void> release_all(ChangeLogs& logs);
  Task<SqlResult<Needs>> needs_of(const Schema& schema, const std::string& database);
  Task<Status> drop_unread(ChangeLogs& logs);
  bool awaits_copies(const Schema& schema);

  Flows& flows_;
  FlowClient& client_;
  StoreId reservation_ = 0;
  Instant reserved_at_{0};
  TaskGroup tasks_;
};

}  // namespace asterism::streams
