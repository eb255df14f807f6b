// Begins the drafts of this node's transactions, and drops the new relations of those that have ended without a commit.
#pragma once

#include <set>

#include "services/streams/catalog/draft.h"
#include "services/streams/flow/flows.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams {

/// The flows must outlive it, and it must outlive its drafts. Used by one core.
class DraftKeeper {
 public:
  DraftKeeper(Flows& flows, iceberg::Tables& iceberg)
      : flows_(flows), iceberg_(iceberg), tasks_(flows.context.executor) {}

  void start();
  void stop() { tasks_.cancel(); }
  std::shared_ptr<Draft> begin();

 private:
  /// Those of this node's drafts that have ended, also by a restart, and those of nodes that have left the cluster.
  proto::CatalogChange drop_abandoned() const;
  Task<void> follow_metadata();
  Task<void> run();

  Flows& flows_;
  iceberg::Tables& iceberg_;
  std::set<uint64_t> open_;
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
