// Sends the outboxes of a flow's views to their sinks, while this node leads the flow.
#pragma once

#include "front/feeds/feeds.h"
#include "services/streams/defects.h"
#include "services/streams/flow/flows.h"
#include "services/streams/flow/step.h"

namespace asterism::streams {

/// An entry is sent, and then removed from the outbox; only then is the next one sent. So a new leader repeats at most
/// the latest batch of each partition, which the log recognises. A CQL table's rows carry the entry's time. Files and
/// the other services get several entries at once, and know the rows by their numbers. Used by one core.
class SinkSenders {
 public:
  /// `wake` is called when there is a new refusal. The flows must outlive it.
  SinkSenders(Flows& flows, uint32_t flow, std::function<void()> wake)
      : flows_(flows), flow_(flow), wake_(std::move(wake)), tasks_(flows.context.executor) {}

  /// Starts a sender for each filled view whose outbox has an entry.
  void start(const Schema& schema, const AllProgress& progress);
  /// Empty if the view's latest entry was sent.
  std::string problem(StoreId store) const;
  /// Why the view's sink may have wrong rows. For a table in a database it is found after an opened sink's first write.
  std::string warning(const Entry& view) const;
  /// Records that are too large for their topics. Their senders wait until a step has put them among the errors.
  const std::map<StoreId, SourceNews::Refusal>& refusals() const { return refusals_; }

 private:
  struct Next {
    proto::SinkState state;
    proto::Outgoing entry;
    bool is_refused = false;  // a step has put its record among the errors
  };

  Result<std::optional<Next>> next_of(StoreId store) const;
  Task<void> send_all(std::shared_ptr<const Entry> view);
  Task<Status> send(const Entry& view, Next next);
  void note_refusal(const Entry& view, const Next& next);
  Task<Status> send_to_topic(const Entry& view, Next& next);
  Task<Status> send_to_table(const Entry& view, Next& next);
  Result<std::vector<proto::Outgoing>> entries_from(StoreId store, Next& next, size_t bytes_wanted) const;
  Task<void> find_warning(const Entry& view);
  Task<Status> send_outside(const Entry& view, Next next);
  Task<Status> send_to_files(const Entry& view, Next next);
  Task<Status> send_to_iceberg(const Entry& view, Next next);

  Flows& flows_;
  const uint32_t flow_;
  const std::function<void()> wake_;
  std::map<StoreId, SourceNews::Refusal> refusals_;
  std::map<StoreId, std::string> sending_;  // each with its problem
  std::optional<int64_t> own_producer_;     // for a planted bug
  const uint64_t own_writer_ = flows_.context.defects.has(defect::new_sink_writer) ? flows_.context.random.next() : 0;
  std::map<StoreId, std::unique_ptr<FeedSink>> outside_;  // of the views that are not sending now
  std::map<StoreId, RelationId> opened_for_;
  std::map<StoreId, std::string> warnings_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams
