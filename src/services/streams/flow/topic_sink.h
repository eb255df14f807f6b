// How the entries of a view's outbox become numbered batches of its topic, and how its SinkState follows.
#pragma once

#include "front/service/neighbours.h"
#include "services/streams/flow/flows.h"

namespace asterism::streams {

/// Stores the state with the next revision, which it has afterwards. It is refused if the stored one is newer.
Task<Status> commit_sink(Flows& flows, const Entry& view, proto::SinkState& state);
/// Commits a new producer for the view's topic as it is now.
Task<Status> begin_producer(Flows& flows, const Entry& view, proto::SinkState& state);
/// One batch for each partition that gets records. Raises the state's sequences. The entry is in the sink's formats.
std::vector<TopicAccess::Numbered> number_batches(const TopicAccess& topics, const proto::Outgoing& entry,
                                                  proto::SinkState& state);
/// The number of nodes that rescues have given up.
uint32_t shunned_nodes(const Flows& flows);
/// A rescue may take back the flow, the sink or both, each to another moment. The numbers of the records no longer
/// agree then, so a sink gets another writer after each rescue.
inline uint64_t writer_in_use(const proto::Sink& sink, const proto::SinkState& state) {
  return sink.writer() + state.shunned_nodes();
}
/// Makes the entry behind this one the next.
void pass_entry(const proto::Outgoing& entry, proto::SinkState& state);

}  // namespace asterism::streams
