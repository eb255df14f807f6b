// Sends the outboxes of a flow's views to their topics and tables, while this node leads the flow.
#pragma once

#include "stream/flow/flows.h"
#include "stream/flow/progress.h"

namespace asterism::stream {

/// An entry is sent, and then removed from the outbox; only then is the next one sent. So a new leader repeats at most
/// the latest batch of each partition, which the log recognises. A table's rows carry the entry's time. Used by one
/// core.
class SinkSenders {
 public:
  /// The flows must outlive it.
  SinkSenders(Flows& flows, uint32_t flow) : flows_(flows), flow_(flow), tasks_(flows.context.executor) {}

  /// Starts a sender for each view whose outbox has an entry.
  void start(const Schema& schema, const AllProgress& progress);
  /// Empty if the view's latest entry was sent.
  std::string problem(StoreId store) const;

 private:
  struct Next {
    proto::SinkState state;
    proto::Outgoing entry;
  };

  Result<std::optional<Next>> next_of(StoreId store) const;
  Task<void> send_all(std::shared_ptr<const Entry> view);
  Task<Status> send(const Entry& view, Next next);
  Task<Status> send_to_topic(const Entry& view, Next& next);
  Task<Status> send_to_table(const Entry& view, Next& next);
  Task<Status> commit(StoreId store, proto::SinkState state);

  Flows& flows_;
  const uint32_t flow_;
  std::map<StoreId, std::string> sending_;  // each with its problem
  std::optional<int64_t> own_producer_;     // for a planted bug
  TaskGroup tasks_;
};

}  // namespace asterism::stream
