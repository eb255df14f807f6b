// Asks the nodes of partitions to summarize their backlogs for a flow, ahead of the flow's steps.
#pragma once

#include "services/streams/flow/flows.h"
#include "services/streams/flow/summary.h"
#include "services/streams/leader/spread_setting.h"

namespace asterism::streams {

/// Used by one core.
class Spreader {
 public:
  /// If there is no summary and none is awaited, the caller reads the backlog's records itself.
  struct Offer {
    std::optional<SourceNews::Summary> summary{};
    bool is_awaited = false;
  };

  /// `wake` is called when a summary has come or has failed. The flows must outlive it.
  Spreader(Flows& flows, uint32_t flow, std::function<void()> wake)
      : flows_(flows), flow_(flow), wake_(std::move(wake)), tasks_(flows.context.executor) {}

  /// Forgets the summaries that no view can take any more.
  void keep_for(const Schema& schema, const Positions& positions);
  /// Returns the backlog's summary if it has arrived. Requests one if the backlog is large and has none yet.
  Offer offer(const Schema& schema, const std::vector<ViewProgress>& views, const Backlog& backlog);

 private:
  struct Asked {
    uint64_t catalog_version = 0;
    NodeId node;
    Instant asked_at;
    std::shared_ptr<const proto::Request::Summarize> request;
    std::shared_ptr<const proto::Summary> summary{};  // null until the summary has arrived
    size_t bytes = 0;
  };

  struct Worker {
    NodeId node{};  // none if the partition has no leader
    bool takes_turn = false;
  };

  bool is_worth_spreading(const Backlog& backlog) const;
  bool is_full() const;
  Worker worker_for(const Entry& source, int32_t partition);
  Task<void> ask(PartitionId id, std::shared_ptr<Asked> asked);

  Flows& flows_;
  const uint32_t flow_;
  const std::function<void()> wake_;
  std::multimap<PartitionId, std::shared_ptr<Asked>> asked_;
  /// After a partition's summary has failed, this node reads the partition itself until the given time.
  std::map<PartitionId, Instant> local_until_;
  int32_t turn_ = 0;  // the partition whose leader has the next turn; see worker_for()
  TaskGroup tasks_;
};

}  // namespace asterism::streams
