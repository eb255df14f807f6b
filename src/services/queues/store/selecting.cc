// Consumers with selectors: each reads the messages of a lane once, from its cursor on, and takes those that match.
#include "services/queues/store/queues.h"

namespace asterism::queues {

/// Reading a message in a scan costs less than a step.
constexpr uint64_t looked_at_in_a_step = 16;

Result<bool> Queues::matches(Queue& queue, const Bytes& selector, const proto::Place& place) const {
  if (selector.empty()) return true;
  TRY(const Selector* compiled, queue.selector(selector));
  TRY(const Bytes value, records_.messages().get(Messages::Position::of(queue.id(), place)));
  TRY(const Message message, Message::decode(StoredMessage::in(value).encoded));
  return compiled->matches(message);
}

/// The message is ready again.
void Queues::rewind_selectors(Queue& queue, const proto::Place& place) {
  const auto priority = static_cast<int>(place.priority());
  for (const ConsumerId id : queue.consumers_with_selectors()) {
    const proto::Consumer& selecting = queue.consumers().at(id);
    if (priority >= selecting.cursors_size() || selecting.cursors(priority) <= place.sequence()) continue;
    proto::Consumer rewound = selecting;
    rewound.set_cursors(priority, place.sequence());
    queue.put_consumer(rewound);
  }
}

/// The match need not be ready.
Result<Queues::Seen> Queues::look_for_match(Queue& queue, const proto::Consumer& consumer, uint32_t priority) {
  TRY(const Selector* selector, queue.selector(consumer.selector()));
  const proto::Lane& lane = queue.state.lanes(static_cast<int>(priority));
  const uint64_t first_ready = lane.returned() > 0 ? lane.returned_from() : lane.head();
  const uint64_t cursor = consumer.cursors(static_cast<int>(priority));
  const Messages::Position from{
      .queue = queue.id(), .priority = static_cast<uint8_t>(priority), .sequence = std::max(cursor, first_ready)};
  Seen seen{.end = lane.tail()};
  uint64_t looked_at = 0;
  TRY_STATUS(records_.messages().scan(from, [&](uint64_t sequence, BytesView value) {
    if (sequence >= lane.tail()) return false;
    const Result<Message> message = Message::decode(StoredMessage::in(value).encoded);
    seen.has_match = message && selector->matches(*message);
    steps_left_ -=
        static_cast<int64_t>((looked_at++ % looked_at_in_a_step == 0 ? 1 : 0) + value.size() / bytes_of_a_step);
    if (!seen.has_match && steps_left_ > 0) return true;
    seen.end = seen.has_match ? sequence : sequence + 1;
    return false;
  }));
  return seen;
}

/// The messages of the lane before that place join the returned ones or their groups, while the command has steps.
Status Queues::pass_over(Queue& queue, const proto::Place& end) {
  while (queue.state.lanes(static_cast<int>(end.priority())).head() < end.sequence() && steps_left_ > 0) {
    TRY(const Front head, first_undelivered(queue, end.priority()));
    if (!head.group.empty()) {
      TRY_STATUS(sort_head(queue, head));
      continue;
    }
    TRY_STATUS(unlist(queue, head));
    TRY_STATUS(list_returned(queue, head.place, head.past));
  }
  return {};
}

/// Moves a cursor of the consumer on, and takes off a ready message that matches, if it meets one.
Result<std::optional<Front>> Queues::select(Queue& queue, ConsumerId id) {
  const auto& lanes = queue.state.lanes();
  proto::Consumer consumer = queue.consumers().at(id);
  consumer.mutable_cursors()->Resize(lanes.size(), 0);
  int priority = lanes.size() - 1;
  while (priority > 0 && consumer.cursors(priority) == lanes[priority].tail()) --priority;
  queue.put_consumer(consumer);
  TRY(const Seen seen, look_for_match(queue, consumer, priority));
  proto::Place place;
  place.set_priority(priority);
  place.set_sequence(seen.end);
  if (seen.has_match) TRY_STATUS(pass_over(queue, place));

  // A group may have fed it meanwhile.
  consumer = queue.consumers().at(id);
  const bool can_take = seen.has_match && lanes[priority].head() >= seen.end && has_room(consumer);
  // Behind the others, so that finding the next consumer does not pass all that have seen everything.
  queue.state.set_turns(queue.state.turns() + 1);
  consumer.set_turn(queue.state.turns());
  consumer.set_cursors(priority, can_take ? seen.end + 1 : seen.end);
  queue.put_consumer(consumer);
  if (!can_take) return std::nullopt;
  std::optional<Front> found;
  if (lanes[priority].head() == seen.end) {
    TRY(found, first_undelivered(queue, priority));
    // Its group offers it in its turn.
    if (!found->group.empty()) return std::nullopt;
  } else {
    const Bytes at = key::with_place(queue.returned(), priority, seen.end);
    TRY(const auto past, records_.get(at));
    if (!past) return std::nullopt;
    TRY(found, front_at(queue, at, *past));
  }
  TRY_STATUS(take_off(queue, *found));
  return found;
}

}  // namespace asterism::queues
