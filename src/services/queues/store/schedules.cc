// What is due at a time: delayed messages, the ends of leases, and records that are kept for a while.
#include "services/queues/limits.h"
#include "services/queues/store/queues.h"

namespace asterism::queues {

Bytes Queues::schedule_key(const Bytes& extras, proto::Schedule::Kind kind, int64_t time_us, uint64_t number) {
  return extras + key::schedule + key::of(static_cast<char>(kind), {static_cast<uint64_t>(time_us), number});
}

/// Returns the number of the record.
Result<uint64_t> Queues::schedule(Queue& queue, proto::Schedule::Kind kind, int64_t time_us, Bytes value) {
  proto::QueueState& state = queue.state;
  while (state.schedules_size() <= kind) state.add_schedules();
  state.set_has_extras(true);
  state.set_scheduled(state.scheduled() + 1);
  proto::Schedule& its = *state.mutable_schedules(kind);
  if (its.count() == 0 || time_us < its.first_us()) {
    its.set_first_us(time_us);
    its.set_first_number(state.scheduled());
  }
  its.set_count(its.count() + 1);
  const Bytes extras = key::extras(queue.id(), state.generation());
  TRY_STATUS(records_.put(schedule_key(extras, kind, time_us, state.scheduled()), std::move(value)));
  return state.scheduled();
}

Status Queues::unschedule(Queue& queue, proto::Schedule::Kind kind, int64_t time_us, uint64_t number) {
  proto::Schedule& its = *queue.state.mutable_schedules(kind);
  its.set_count(its.count() - 1);
  return records_.erase(schedule_key(key::extras(queue.id(), queue.state.generation()), kind, time_us, number));
}

/// For deduplication_time. All that ends within a second is forgotten together.
Status Queues::remember(Queue& queue, const Bytes& at, Bytes value) {
  constexpr int64_t second_us = 1s / 1us;
  const int64_t end_us = effects_.time().us + deduplication_time / 1us;
  TRY_STATUS(schedule(queue, proto::Schedule::FORGOTTEN, (end_us / second_us + 1) * second_us, at));
  return records_.put(at, std::move(value));
}

Status Queues::run_due(Queue& queue) {
  const int64_t now_us = effects_.time().us;
  for (int each = 0; each < queue.state.schedules_size(); ++each) {
    const auto kind = static_cast<proto::Schedule::Kind>(each);
    proto::Schedule& its = *queue.state.mutable_schedules(kind);
    while (its.count() > 0 && its.first_us() <= now_us && steps_left_ > 0) {
      const Bytes extras = key::extras(queue.id(), queue.state.generation());
      const Bytes from = schedule_key(extras, kind, its.first_us(), its.first_number());
      TRY(auto first, records_.first_pairs(extras + key::schedule + static_cast<char>(kind), from, 1));
      if (first.empty()) return fail(ErrorCode::corrupt, "queue {} lacks what it has scheduled", queue.id());
      auto& [at, value] = first.front();
      its.set_first_number(key::last_number(at));
      its.set_first_us(static_cast<int64_t>(key::last_number(BytesView(at).substr(0, at.size() - sizeof(uint64_t)))));
      if (its.first_us() > now_us) break;
      steps_left_ -= 1 + static_cast<int64_t>(value.size() / bytes_of_a_step);
      TRY_STATUS(unschedule(queue, kind, its.first_us(), its.first_number()));
      TRY_STATUS(run_scheduled(queue, kind, std::move(value)));
    }
  }
  return {};
}

Status Queues::run_scheduled(Queue& queue, proto::Schedule::Kind kind, Bytes value) {
  if (kind == proto::Schedule::FORGOTTEN) return records_.erase(value);
  if (kind == proto::Schedule::LEASES) {
    TRY(const auto lease, records_.read<proto::Lease>(value));
    return end_lease(queue, lease.held(), proto::Command::Settle::REQUEUE);
  }
  TRY(const Message message, Message::decode(StoredMessage::in(value).encoded));
  queue.state.set_delayed_bytes(queue.state.delayed_bytes() - message.body_bytes());
  count_backlog(-static_cast<int64_t>(message.body_bytes()));
  return append(queue, message, value);
}

}  // namespace asterism::queues
