// The ready messages of a queue: which is next, and how one leaves or returns.
#include "engine/base/assert.h"
#include "services/queues/defects.h"
#include "services/queues/store/queues.h"

namespace asterism::queues {

constexpr uint64_t read_ahead_max = 64, read_ahead_bytes = 128 << 10;

void Queues::count_backlog(int64_t bytes) {
  const uint64_t before = records_.head().backlog_bytes();
  const uint64_t after = before + bytes;
  records_.change_head().set_backlog_bytes(after);
  if (before < watched_backlog_bytes && after >= watched_backlog_bytes) effects_.call_caretaker();
}

void Queues::count_ready(Queue& queue, int64_t messages, uint64_t body_bytes) {
  queue.state.set_ready(queue.state.ready() + messages);
  queue.state.set_ready_bytes(queue.state.ready_bytes() + messages * body_bytes);
  count_backlog(messages * static_cast<int64_t>(body_bytes));
}

Front Queues::front_from(const Queue& queue, const proto::Place& place, const Message& message, int64_t arrival_us) {
  std::optional<uint64_t> ttl_ms = message.ttl_ms;
  if (queue.policy().has_message_ttl_ms())
    ttl_ms = std::min(ttl_ms.value_or(UINT64_MAX), queue.policy().message_ttl_ms());
  Front front{.place = place,
              .past = {.failures = message.earlier_deliveries, .was_delivered = message.was_delivered},
              .body_bytes = message.body_bytes(),
              .group = Bytes(message.group)};
  if (ttl_ms) front.expiry_us = std::max(arrival_us, queue.state.woken_us()) + static_cast<int64_t>(*ttl_ms) * 1000;
  return front;
}

Result<Front> Queues::stored_front(const Queue& queue, const proto::Place& place, BytesView value) {
  const StoredMessage stored = StoredMessage::in(value);
  TRY(const Message message, Message::decode(stored.encoded));
  return front_from(queue, place, message, stored.arrival_us);
}

/// Of a message that has returned, or waits in its group.
Result<Front> Queues::front_at(const Queue& queue, BytesView at, BytesView past) const {
  const proto::Place place = key::place_in(at);
  TRY(const Bytes value, records_.messages().get(Messages::Position::of(queue.id(), place)));
  TRY(Front front, stored_front(queue, place, value));
  front.has_returned = true;
  front.past = Past::decode(past);
  if (defects_.has(defect::forget_redelivered)) front.past.was_delivered = false;
  return front;
}

/// Null if no message is ready, or all wait for their groups.
Result<const Front*> Queues::front_of(Queue& queue) {
  if (queue.state.ready() == 0) return nullptr;
  if (queue.front) return &*queue.front;
  for (int priority = queue.state.lanes_size() - 1; priority >= 0; --priority) {
    const proto::Lane& lane = queue.state.lanes(priority);
    if (lane.returned() > 0) {
      TRY(queue.front, first_returned(queue, priority));
    } else if (lane.head() < lane.tail()) {
      TRY(queue.front, first_undelivered(queue, priority));
    }
    if (queue.front) return &*queue.front;
  }
  return nullptr;
}

Result<Front> Queues::first_returned(const Queue& queue, uint32_t priority) const {
  const Bytes returned = queue.returned();
  const uint64_t from = queue.state.lanes(static_cast<int>(priority)).returned_from();
  TRY(const auto first, records_.first_pairs(returned, key::with_place(returned, priority, from), 1));
  if (first.empty()) return fail(ErrorCode::corrupt, "queue {} lacks its returned messages", queue.id());
  return front_at(queue, first.front().first, first.front().second);
}

/// One scan for many messages reads each block of the store once.
Result<Front> Queues::first_undelivered(Queue& queue, uint32_t priority) const {
  const proto::Lane& lane = queue.state.lanes(static_cast<int>(priority));
  std::vector<Front>& upcoming = queue.upcoming;
  const auto is_head = [&](const Front& each) {
    return each.place.priority() == priority && each.place.sequence() == lane.head();
  };
  if (upcoming.empty() || !is_head(upcoming.back())) {
    upcoming.clear();
    const uint64_t wanted = std::min(read_ahead_max, lane.tail() - lane.head());
    proto::Place place;
    place.set_priority(priority);
    place.set_sequence(lane.head());
    size_t bytes = 0;
    TRY_STATUS(records_.messages().scan(Messages::Position::of(queue.id(), place), [&](uint64_t at, BytesView value) {
      place.set_sequence(at);
      Result<Front> read = stored_front(queue, place, value);
      if (read) upcoming.push_back(std::move(*read));
      bytes += value.size();
      return read && upcoming.size() < wanted && bytes < read_ahead_bytes;
    }));
    std::ranges::reverse(upcoming);
  }
  if (upcoming.empty() || !is_head(upcoming.back()))
    return fail(ErrorCode::corrupt, "queue {} lacks its message {}", queue.id(), lane.head());
  return upcoming.back();
}

/// Takes a returned message, or the head of a lane, out of its list. It still counts as ready. `front` is not the
/// queue's own.
Status Queues::unlist(Queue& queue, const Front& front) {
  const proto::Place& place = front.place;
  proto::Lane& lane = *queue.state.mutable_lanes(static_cast<int>(place.priority()));
  const auto is_it = [&](const proto::Place& other) {
    return other.priority() == place.priority() && other.sequence() == place.sequence();
  };
  if (queue.front && is_it(queue.front->place)) queue.front.reset();
  steps_left_ -= 1 + static_cast<int64_t>(front.body_bytes / bytes_of_a_step);
  if (front.has_returned) {
    lane.set_returned(lane.returned() - 1);
    return records_.erase(key::with_place(queue.returned(), place.priority(), place.sequence()));
  }
  ASSERT(place.sequence() == lane.head());
  lane.set_head(lane.head() + 1);
  if (!queue.upcoming.empty()) queue.upcoming.pop_back();
  return {};
}

/// It counts as ready already. Selectors that have passed its place must be told.
Status Queues::list_returned(Queue& queue, const proto::Place& place, const Past& past) {
  proto::Lane& lane = *queue.state.mutable_lanes(static_cast<int>(place.priority()));
  if (lane.returned() == 0 || place.sequence() < lane.returned_from()) lane.set_returned_from(place.sequence());
  lane.set_returned(lane.returned() + 1);
  const auto rank = [](const proto::Place& each) { return std::pair(~each.priority(), each.sequence()); };
  if (queue.front && rank(place) < rank(queue.front->place)) queue.front.reset();
  return records_.put(key::with_place(queue.returned(), place.priority(), place.sequence()), past.encode());
}

/// The message is not ready any more. Its record stays, and its group must be told.
Status Queues::take_off(Queue& queue, const Front& front) {
  count_ready(queue, -1, front.body_bytes);
  return unlist(queue, front);
}

/// Takes off the front, which is known.
Result<Front> Queues::pop(Queue& queue) {
  ASSERT(queue.front);
  Front front = *std::exchange(queue.front, std::nullopt);
  TRY_STATUS(take_off(queue, front));
  if (front.has_returned)
    queue.state.mutable_lanes(static_cast<int>(front.place.priority()))->set_returned_from(front.place.sequence() + 1);
  return front;
}

/// Null also if the queue rests, or the command has no steps left. A message that expires just now may still be
/// delivered.
Result<const Front*> Queues::unexpired_front(Queue& queue) {
  if (queue.definition.is_resting()) return nullptr;
  while (true) {
    TRY_STATUS(sort_heads(queue));
    if (steps_left_ <= 0) return nullptr;
    TRY(const Front* front, front_of(queue));
    if (front == nullptr || !has_expired(*front)) return front;
    TRY(const Front expired, pop(queue));
    TRY_STATUS(drop(queue, expired, Discard::expired));
  }
}

}  // namespace asterism::queues
