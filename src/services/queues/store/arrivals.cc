// How messages enter a queue.
#include "services/queues/defects.h"
#include "services/queues/limits.h"
#include "services/queues/store/policy.h"
#include "services/queues/store/queues.h"
#include "services/queues/store/replay.h"

namespace asterism::queues {

namespace {

/// Refused messages that become dead letters need places that no lane will reach.
constexpr uint64_t first_refused_sequence = uint64_t{1} << 63;
/// The messages of a smaller backlog are mostly gone before a checkpoint. Each counts with its body and an envelope.
constexpr uint64_t packed_backlog_bytes_min = 256 << 10, envelope_bytes = 64;
/// A read of any message in a pack would read this one too.
constexpr size_t packed_value_bytes_max = 256 << 10;

Bytes original_key(const Queue& queue, const Message& message) {
  const BytesView scope = queue.policy().deduplicates_by_group() ? message.group : "";
  return (queue.extra(key::original) + static_cast<char>(scope.size())).append(scope).append(message.deduplication_id);
}

proto::Place lane_for(Queue& queue, const Message& message) {
  proto::Place place;
  place.set_priority(std::min<uint32_t>(message.priority, queue.policy().max_priority()));
  while (std::cmp_less_equal(queue.state.lanes_size(), place.priority())) queue.state.add_lanes();
  return place;
}

}  // namespace

Status Queues::enqueue(Queue& queue, const proto::Command::Enqueue& command, proto::Outcome& outcome) {
  const bool is_superseded = command.restorer() != 0 && command.restorer() != queue.state.restorer();
  if (is_superseded) return {};
  if (command.writer() != 0) return enqueue_once(queue, command, outcome);
  for (int index = 0; index < command.messages_size(); ++index) TRY_STATUS(admit(queue, command, index, outcome));
  return {};
}

Status Queues::enqueue_once(Queue& queue, const proto::Command::Enqueue& command, proto::Outcome& outcome) {
  auto& writers = *queue.state.mutable_writers();
  const auto known = std::ranges::find(writers, command.writer(), &proto::QueueState::Writer::id);
  const uint64_t had = known != writers.end() ? known->messages() : 0;
  if (known != writers.end()) writers.erase(known);
  if (writers.size() == sink_writers_max) writers.erase(writers.begin());
  proto::QueueState::Writer& writer = *writers.Add();
  writer.set_id(command.writer());
  writer.set_messages(std::max(had, command.first_number()));
  while (std::cmp_less(writer.messages() - command.first_number(), command.messages_size())) {
    TRY_STATUS(admit(queue, command, static_cast<int>(writer.messages() - command.first_number()), outcome));
    if (!outcome.refused().empty() && queue.policy().overflow() == proto::Policy::REJECT_PUBLISH) break;
    outcome.clear_refused();  // it has become a dead letter
    writer.set_messages(writer.messages() + 1);
  }
  return {};
}

Status Queues::admit(Queue& queue, const proto::Command::Enqueue& command, int index, proto::Outcome& outcome) {
  const BytesView encoded = command.messages(index);
  TRY(const Message message, Message::decode(encoded));
  const proto::Policy& policy = queue.policy();
  const bool is_restored = queue.definition.is_resting() && message.was_delivered;
  if (!policy.selector().empty() && !is_restored) {
    TRY(const Selector* selector, queue.selector(policy.selector()));
    if (!selector->matches(message)) return {};
  }
  const bool deduplicates = !message.deduplication_id.empty() && !defects_.has(defect::take_duplicates);
  TRY(const auto original, deduplicates ? records_.get(original_key(queue, message)) : std::optional<Bytes>());
  if (original) {
    TRY(*outcome.add_originals(), parsed<proto::Original>(*original));
    return {};
  }
  const bool passes_through = holds_no_backlog(queue.state) && queue.next_consumer() != nullptr;
  const bool is_refused = refuses_overflow(policy) && !passes_through && !command.is_admitted() &&
                          exceeds_length(policy, queue.state, 1, message.body_bytes());
  if (is_refused) outcome.add_refused(index);
  if (is_refused && policy.overflow() == proto::Policy::REJECT_PUBLISH) {
    // A dead letter has no publisher who learns of the refusal.
    if (command.is_dead_letter()) effects_.note_discard(Discard::dead_letter, queue.definition.queue(), 1);
    return {};
  }

  if (message.is_large()) TRY_STATUS(adopt_body(message));
  int64_t arrival_us = effects_.time().us;
  // SQS makes sequence numbers of these.
  if (!message.group.empty() || !message.deduplication_id.empty()) {
    arrival_us = std::max(arrival_us, queue.state.last_arrival_us() + 1);
    queue.state.set_last_arrival_us(arrival_us);
  }
  if (!is_refused && !message.deduplication_id.empty()) TRY_STATUS(note_original(queue, message, arrival_us, outcome));
  if (message.arrives_when_due) arrival_us = std::max(arrival_us, message.due_us.value_or(0));
  Bytes value = varint_of(arrival_us).append(encoded);
  records_.change_head().set_messages(records_.head().messages() + 1);
  if (is_refused) {
    proto::Place place = lane_for(queue, message);
    place.set_sequence(first_refused_sequence + records_.head().errands_end());
    TRY_STATUS(add_message(queue.id(), place, message, std::move(value)));
    return dead_letter(queue, place, message.body_bytes(), Discard::maxlen);
  }
  queue.state.set_published(queue.state.published() + 1);
  TRY(const bool is_delayed, delay(queue, message, value));
  if (is_delayed) return {};
  TRY_STATUS(append(queue, message, std::move(value)));
  steps_left_ += (message.group.empty() ? 1 : 2) + static_cast<int64_t>(message.body_bytes() / bytes_of_a_step);
  return advance(queue);
}

Status Queues::note_original(Queue& queue, const Message& message, int64_t arrival_us, proto::Outcome& outcome) {
  proto::Original& original = *outcome.add_originals();
  original.set_arrival_us(arrival_us);
  original.set_message_id(Properties::decode(message.properties).value_or(Properties()).message_id.value_or(""));
  return remember(queue, original_key(queue, message), original.SerializeAsString());
}

/// False if it is due.
Result<bool> Queues::delay(Queue& queue, const Message& message, const Bytes& value) {
  proto::QueueState& state = queue.state;
  const int64_t now_us = effects_.time().us;
  int64_t due_us = message.due_us.value_or(now_us + static_cast<int64_t>(queue.policy().delay_ms()) * 1000);
  // A group keeps its order when the queue's delay becomes shorter.
  const bool follows = !message.due_us && !message.group.empty() && !message.deduplication_id.empty() &&
                       count_in(state, proto::Schedule::DELAYED) > 0;
  if (follows) due_us = std::max(due_us, state.last_due_us());
  if (due_us <= now_us && !follows) return false;
  state.set_last_due_us(std::max(state.last_due_us(), due_us));
  state.set_delayed_bytes(state.delayed_bytes() + message.body_bytes());
  count_backlog(static_cast<int64_t>(message.body_bytes()));
  TRY_STATUS(schedule(queue, proto::Schedule::DELAYED, due_us, value));
  return true;
}

/// `value`: the record of the message.
Status Queues::append(Queue& queue, const Message& message, Bytes value) {
  proto::Place place = lane_for(queue, message);
  proto::Lane& lane = *queue.state.mutable_lanes(static_cast<int>(place.priority()));
  place.set_sequence(lane.tail());
  lane.set_tail(lane.tail() + 1);
  if (!message.group.empty()) queue.state.set_unsorted(queue.state.unsorted() + 1);
  // What is next need not be read.
  const int64_t arrival_us = StoredMessage::in(value).arrival_us;
  if (queue.state.ready() == 0) queue.front = front_from(queue, place, message, arrival_us);
  if (!message.group.empty() && lane.head() == place.sequence())
    queue.upcoming = {front_from(queue, place, message, arrival_us)};
  if (queue.front && queue.front->place.priority() < place.priority()) queue.front.reset();
  count_ready(queue, +1, message.body_bytes());
  const size_t value_bytes = value.size();
  TRY_STATUS(add_message(queue.id(), place, message, std::move(value)));
  return pack_backlog(queue, place, value_bytes);
}

Status Queues::add_message(uint64_t queue, const proto::Place& place, const Message& message, Bytes value) {
  if (message.is_large()) TRY_STATUS(records_.add(key::large_body_of(queue, place), varint_of(message.large_body_id)));
  return records_.messages().add(Messages::Position::of(queue, place), std::move(value));
}

/// The message at that place is the lane's last one.
Status Queues::pack_backlog(Queue& queue, const proto::Place& place, size_t value_bytes) {
  proto::Lane& lane = *queue.state.mutable_lanes(static_cast<int>(place.priority()));
  const bool has_backlog = queue.state.ready_bytes() + queue.state.ready() * envelope_bytes >= packed_backlog_bytes_min;
  const bool joins = has_backlog && value_bytes <= packed_value_bytes_max && replay::packs_messages(effects_.level());
  const uint32_t count = joins ? lane.unpacked() + 1 : 0;
  const uint32_t bytes = joins ? lane.unpacked_bytes() + static_cast<uint32_t>(value_bytes) : 0;
  const bool is_full = bytes >= Messages::pack_bytes;
  lane.set_unpacked(is_full ? 0 : count);
  lane.set_unpacked_bytes(is_full ? 0 : bytes);
  if (!is_full || count == 1) return {};
  return records_.messages().pack(Messages::Position::of(queue.id(), place).at(lane.tail() - count), lane.tail());
}

}  // namespace asterism::queues
