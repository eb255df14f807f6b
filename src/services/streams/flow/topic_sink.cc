#include "services/streams/flow/topic_sink.h"

namespace asterism::streams {

Task<Status> commit_sink(Flows& flows, const Entry& view, proto::SinkState& state) {
  proto::Command command;
  state.set_revision(state.revision() + 1);
  command.mutable_sent()->set_store(view.definition.store());
  *command.mutable_sent()->mutable_state() = state;
  co_return co_await flows.propose(view.definition.flow(), command);
}

Task<Status> begin_producer(Flows& flows, const Entry& view, proto::SinkState& state) {
  TopicAccess& topics = *flows.context.neighbours.topics;
  CO_TRY(const TopicAccess::Description topic,
         co_await topics.describe(view.relation->owner, view.definition.sink().topic(), Permission::write));
  CO_TRY(const int64_t producer, co_await topics.new_producer());
  state.set_topic_id(topic.id);
  state.set_producer(producer);
  state.clear_sequences();
  state.mutable_sequences()->Resize(topic.partitions, 0);
  co_return co_await commit_sink(flows, view, state);
}

std::vector<TopicAccess::Numbered> number_batches(const TopicAccess& topics, const proto::Outgoing& entry,
                                                  proto::SinkState& state) {
  std::map<int32_t, std::vector<TopicAccess::Record>> by_partition;
  for (const proto::Outgoing::Record& record : entry.records()) {
    const bool has_key = !record.key().empty();
    const int32_t partition =
        has_key ? topics.partition_of(record.key(), state.sequences_size())
                : static_cast<int32_t>(record.spread() % static_cast<uint32_t>(state.sequences_size()));
    by_partition[partition].push_back({.key = has_key ? std::optional(record.key()) : std::nullopt,
                                       .value = record.has_value() ? std::optional(record.value()) : std::nullopt,
                                       .timestamp_ms = entry.time_us() / 1000});
  }
  std::vector<TopicAccess::Numbered> batches;
  for (auto& [partition, records] : by_partition) {
    const int32_t first = state.sequences(partition);
    state.set_sequences(partition, static_cast<int32_t>((static_cast<size_t>(first) + records.size()) & INT32_MAX));
    batches.push_back(
        {.partition = partition, .producer = state.producer(), .first_sequence = first, .records = std::move(records)});
  }
  return batches;
}

uint32_t shunned_nodes(const Flows& flows) { return static_cast<uint32_t>(flows.context.member.rpc.shunned().size()); }

void pass_entry(const proto::Outgoing& entry, proto::SinkState& state) {
  state.set_next_entry(state.next_entry() + 1);
  state.set_sent_records(state.sent_records() + static_cast<uint64_t>(entry.records_size()));
}

}  // namespace asterism::streams
