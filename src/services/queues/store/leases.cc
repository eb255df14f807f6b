// Deliveries that last for a time instead of a connection, as SQS has them.
#include "services/queues/defects.h"
#include "services/queues/limits.h"
#include "services/queues/store/queues.h"

namespace asterism::queues {

namespace {

using Receive = proto::Command::Receive;

/// A Receive takes no more messages beyond this, but always one.
constexpr size_t received_bytes_max = 12 << 20;

Bytes lease_key(const Queue& queue, const proto::Place& place) {
  return key::with_place(queue.extra(key::lease), place.priority(), place.sequence());
}

bool is_exhausted(const Front& front, const Receive& wanted) {
  return wanted.deliveries_max() > 0 && front.past.failures >= wanted.deliveries_max();
}

bool can_add(const proto::Outcome& outcome, const Front& next, const Receive& wanted) {
  size_t bytes = next.body_bytes;
  for (const proto::Leased& each : outcome.leased())
    bytes += each.message().size() + Message::decode(each.message()).value_or(Message()).large_body_bytes;
  return std::cmp_less(outcome.leased_size(), wanted.most()) &&
         (outcome.leased().empty() || bytes <= received_bytes_max);
}

}  // namespace

Status Queues::receive(Queue& queue, const Receive& wanted, proto::Outcome& outcome) {
  queue.state.set_used_us(effects_.time().us);
  TRY_STATUS(run_due(queue));
  TRY(const bool is_repeated, repeat_attempt(queue, wanted, outcome));
  while (!is_repeated) {
    TRY(const Front* front, unexpired_front(queue));
    if (front == nullptr || !can_add(outcome, *front, wanted)) break;
    outcome.set_lacks_dead_letter_queue(is_exhausted(*front, wanted) && wanted.dead_letter_queue().empty());
    if (outcome.lacks_dead_letter_queue()) break;
    TRY(const Front next, pop(queue));
    if (is_exhausted(next, wanted)) {
      TRY_STATUS(redrive(queue, next.place, wanted.dead_letter_queue(), next.past.failures));
      TRY_STATUS(end_offer(queue, next.group));
      continue;
    }
    TRY_STATUS(add_lease(queue, next, wanted.lease_ms(), outcome));
    if (!next.group.empty()) TRY_STATUS(receive_group(queue, next, wanted, outcome));
  }
  outcome.set_ready(has_front(queue.state) ? queue.state.ready() : 0);
  if (is_repeated || wanted.attempt().empty() || outcome.leased().empty()) return {};
  proto::Attempt attempt;
  for (const proto::Leased& each : outcome.leased()) *attempt.add_handles() = each.handle();
  return remember(queue, queue.extra(key::attempt) + wanted.attempt(), attempt.SerializeAsString());
}

/// Leases the messages that follow the first of a group, but none behind one that another has.
Status Queues::receive_group(Queue& queue, const Front& first, const Receive& wanted, proto::Outcome& outcome) {
  return change_group(queue, first.group, [&](proto::MessageGroup& group) -> Status {
    const uint64_t end = group.leased().empty() ? UINT64_MAX : std::ranges::min(group.leased());
    group.clear_offered();
    group.add_leased(first.place.sequence());
    while (group.waiting() > 0) {
      TRY(const Front next, first_waiting(queue, first.group, group));
      const bool is_in_turn = next.place.sequence() < end && next.place.priority() == first.place.priority();
      if (!is_in_turn || has_expired(next) || is_exhausted(next, wanted) || !can_add(outcome, next, wanted)) break;
      TRY_STATUS(unlist_waiting(queue, group, next));
      count_ready(queue, -1, next.body_bytes);
      TRY_STATUS(add_lease(queue, next, wanted.lease_ms(), outcome));
      group.add_leased(next.place.sequence());
    }
    return {};
  });
}

/// Renews the leases of an earlier Receive of this attempt, if all of them last.
Result<bool> Queues::repeat_attempt(Queue& queue, const Receive& wanted, proto::Outcome& outcome) {
  if (wanted.attempt().empty()) return false;
  TRY(const auto stored, records_.get(queue.extra(key::attempt) + wanted.attempt()));
  TRY(const auto attempt, parsed<proto::Attempt>(stored.value_or("")));
  std::vector<proto::Lease> leases;
  for (const proto::Handle& handle : attempt.handles()) {
    TRY(auto lease, find_lease(queue, handle));
    if (!lease || lease->held().failures() + 1 != handle.deliveries()) return false;
    leases.push_back(std::move(*lease));
  }
  for (proto::Lease& lease : leases) {
    TRY_STATUS(put_lease(queue, lease, wanted.lease_ms()));
    TRY_STATUS(add_leased(queue, lease, outcome));
  }
  return !leases.empty();
}

/// The message is taken off.
Status Queues::add_lease(Queue& queue, const Front& front, uint64_t lease_ms, proto::Outcome& outcome) {
  proto::Lease lease;
  lease.set_since_us(effects_.time().us);
  proto::Held& held = *lease.mutable_held() = held_from(queue, front);
  if (held.first_leased_us() == 0) held.set_first_leased_us(lease.since_us());
  TRY_STATUS(add_leased(queue, lease, outcome));
  return put_lease(queue, std::move(lease), lease_ms);
}

/// Notes the message's arrival in the lease.
Status Queues::add_leased(const Queue& queue, proto::Lease& lease, proto::Outcome& outcome) const {
  const proto::Held& held = lease.held();
  TRY(const Bytes value, records_.messages().get(Messages::Position::of(queue.id(), held.place())));
  const StoredMessage stored = StoredMessage::in(value);
  proto::Leased& leased = *outcome.add_leased();
  leased.mutable_handle()->set_generation(queue.state.generation());
  *leased.mutable_handle()->mutable_place() = held.place();
  leased.mutable_handle()->set_deliveries(held.failures() + 1);
  leased.mutable_handle()->set_arrival_us(stored.arrival_us);
  lease.set_arrival_us(stored.arrival_us);
  leased.set_first_leased_us(held.first_leased_us());
  leased.set_message(Bytes(stored.encoded));
  return {};
}

/// A new one, or one that gets another end.
Status Queues::put_lease(Queue& queue, proto::Lease lease, uint64_t lease_ms) {
  if (lease.number() != 0) TRY_STATUS(unschedule(queue, proto::Schedule::LEASES, lease.until_us(), lease.number()));
  Bytes at = lease_key(queue, lease.held().place());
  lease.set_until_us(effects_.time().us + static_cast<int64_t>(lease_ms) * 1000);
  TRY(const uint64_t number, schedule(queue, proto::Schedule::LEASES, lease.until_us(), at));
  lease.set_number(number);
  return records_.put(at, lease.SerializeAsString());
}

/// The present lease of the handle's message, which may be a later one.
Result<std::optional<proto::Lease>> Queues::find_lease(const Queue& queue, const proto::Handle& handle) const {
  TRY(const auto stored, records_.get(lease_key(queue, handle.place())));
  if (!stored) return std::nullopt;
  return parsed<proto::Lease>(*stored);
}

/// For a message without a group that is ready again. It is in no schedule yet.
Result<std::optional<proto::Lease>> Queues::resume_lease(Queue& queue, const proto::Handle& handle) {
  const Bytes at = key::with_place(queue.returned(), handle.place().priority(), handle.place().sequence());
  TRY(const auto past, records_.get(at));
  if (!past) return std::nullopt;
  TRY(Front front, front_at(queue, at, *past));
  if (!front.group.empty() || front.past.failures == 0) return std::nullopt;
  TRY_STATUS(take_off(queue, front));
  --front.past.failures;
  proto::Lease lease;
  lease.set_since_us(effects_.time().us);
  lease.set_arrival_us(handle.arrival_us());
  *lease.mutable_held() = held_from(queue, front);
  return lease;
}

/// As in AWS, any handle of a message without a group counts while that is ready or leased. In a group only the
/// latest one does.
Result<proto::Outcome::LeaseChange> Queues::change_lease(Queue& queue,
                                                         const proto::Command::ChangeLeases::Change& change) {
  const proto::Handle& handle = change.handle();
  if (handle.generation() != queue.state.generation() || handle.place().priority() > UINT8_MAX)
    return proto::Outcome::GONE;
  TRY(std::optional<proto::Lease> lease, find_lease(queue, handle));
  if (lease) {
    const bool must_be_latest = !lease->held().group().empty();
    const bool is_latest = lease->held().failures() + 1 == handle.deliveries();
    if (lease->arrival_us() != handle.arrival_us() || (must_be_latest && !is_latest)) return proto::Outcome::ENDED;
  } else {
    TRY(const auto message, records_.messages().find(Messages::Position::of(queue.id(), handle.place())));
    if (!message) return proto::Outcome::GONE;
    if (StoredMessage::in(*message).arrival_us != handle.arrival_us()) return proto::Outcome::ENDED;
    if (defects_.has(defect::ignore_late_deletes)) return proto::Outcome::DONE;
    TRY(lease, resume_lease(queue, handle));
    if (!lease) return proto::Outcome::ENDED;
  }
  if (!change.has_lease_ms()) {
    if (lease->number() != 0)
      TRY_STATUS(unschedule(queue, proto::Schedule::LEASES, lease->until_us(), lease->number()));
    TRY_STATUS(end_lease(queue, lease->held(), proto::Command::Settle::ACKNOWLEDGE));
    return proto::Outcome::DONE;
  }
  const int64_t lasted_ms = (effects_.time().us - lease->since_us()) / 1000;
  if (lease->number() != 0 && lasted_ms + static_cast<int64_t>(change.lease_ms()) > lease_max / 1ms)
    return proto::Outcome::TOO_LONG;
  TRY_STATUS(put_lease(queue, std::move(*lease), change.lease_ms()));
  return proto::Outcome::DONE;
}

/// It is not in the schedule any more.
Status Queues::end_lease(Queue& queue, const proto::Held& held, Settlement kind) {
  TRY_STATUS(records_.erase(lease_key(queue, held.place())));
  return end_delivery(queue, held, kind);
}

}  // namespace asterism::queues
