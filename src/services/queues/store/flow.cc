// How messages reach consumers, and leave their queue.
#include "engine/base/assert.h"
#include "engine/base/proto_fields.h"
#include "services/queues/defects.h"
#include "services/queues/limits.h"
#include "services/queues/store/policy.h"
#include "services/queues/store/queues.h"
#include "services/queues/store/replay.h"

namespace asterism::queues {

constexpr Duration parked_retry = 1s;
/// As the header x-death names the first values of Discard.
constexpr BytesView death_reasons[] = {"expired", "maxlen", "rejected", "delivery_limit"};

/// Delivers, expires and drops messages at the front.
Status Queues::advance(Queue& queue) {
  TRY_STATUS(feed_starved(queue));
  while (true) {
    TRY(const Front* front, unexpired_front(queue));
    if (front == nullptr) return {};
    if (const proto::Consumer* consumer = queue.next_consumer()) {
      const ConsumerId to = id_of(*consumer);
      TRY(const std::optional<Front> taken,
          consumer->selector().empty() ? Result<std::optional<Front>>(pop(queue)) : select(queue, to));
      if (taken) TRY_STATUS(has_expired(*taken) ? drop(queue, *taken, Discard::expired) : deliver(queue, *taken, to));
      continue;
    }
    const bool expires_now = front->expiry_us == effects_.time().us;
    const bool is_too_long =
        queue.policy().overflow() == proto::Policy::DROP_HEAD && exceeds_length(queue.policy(), queue.state, 0, 0);
    if (!expires_now && !is_too_long) return {};
    TRY(const Front dropped, pop(queue));
    TRY_STATUS(drop(queue, dropped, expires_now ? Discard::expired : Discard::maxlen));
  }
}

/// Ends each command that has used the queue: advances it, and sets its timer. It may delete the queue.
Status Queues::tend(Queue& queue) {
  if (queue.definition.is_resting()) return {};
  TRY_STATUS(run_due(queue));
  TRY_STATUS(advance(queue));
  queue.state.set_restored_ready(std::min(queue.state.restored_ready(), queue.state.ready()));
  queue.state.set_restored_bytes(std::min(queue.state.restored_bytes(), queue.state.ready_bytes()));
  const bool can_receive = has_front(queue.state);
  if (!std::exchange(queue.receivers_know, can_receive) && can_receive) effects_.wake(key::state(queue.id()));
  const int64_t now_us = effects_.time().us;
  int64_t due_us = INT64_MAX;
  if (queue.policy().has_expires_ms() && queue.consumers().empty() && queue.state.kept_letters() == 0) {
    due_us = queue.state.used_us() + static_cast<int64_t>(queue.policy().expires_ms()) * 1000;
    if (due_us <= now_us) return delete_queue(queue);
  }
  if (can_receive) due_us = std::min(due_us, steps_left_ > 0 ? queue.front->expiry_us.value_or(INT64_MAX) : now_us);
  if (steps_left_ <= 0 && !queue.consumers_with_starved_groups().empty()) due_us = now_us;
  for (const proto::Schedule& each : queue.state.schedules())
    if (each.count() > 0) due_us = std::min(due_us, each.first_us());
  if (due_us == INT64_MAX || (queue.state.has_timer_us() && queue.state.timer_us() <= due_us)) return {};
  queue.state.set_timer_us(due_us);
  proto::Command later;
  later.set_tend(queue.id());
  return effects_.run_at(key::state(queue.id()), {due_us}, later);
}

/// Counts a message that is taken off as delivered.
proto::Held Queues::held_from(Queue& queue, const Front& front) {
  queue.state.set_unacknowledged(queue.state.unacknowledged() + 1);
  queue.state.set_delivered(queue.state.delivered() + 1);
  proto::Held held;
  held.set_queue(queue.id());
  *held.mutable_place() = front.place;
  held.set_body_bytes(front.body_bytes);
  held.set_redelivered(front.past.was_delivered);
  held.set_failures(front.past.failures);
  held.set_tells_failures(queue.policy().tells_delivery_count());
  held.set_first_leased_us(front.past.first_leased_us);
  held.set_group(front.group);
  if (!front.group.empty()) held.set_generation(queue.state.generation());
  return held;
}

/// The message is taken off. The consumer's number is 0 for a Get.
Status Queues::hold(Queue& queue, const Front& front, ConsumerId to) {
  proto::Held held = held_from(queue, front);
  held.set_consumer(to.number);
  if (to.number != 0) {
    proto::Consumer consumer = queue.consumers().at(to);
    consumer.set_unacknowledged(consumer.unacknowledged() + 1);
    if (consumer.has_limit()) {
      consumer.set_delivered(consumer.delivered() + 1);
      held.set_tells_failures(true);
    }
    queue.state.set_turns(queue.state.turns() + 1);
    consumer.set_turn(queue.state.turns());
    queue.put_consumer(consumer);
  }
  return add_held(to.holder, held);
}

/// As hold(), for a message that its group may have offered.
Status Queues::deliver(Queue& queue, const Front& front, ConsumerId to) {
  TRY_STATUS(hold(queue, front, to));
  if (front.group.empty()) return {};
  return change_group(queue, front.group, [&](proto::MessageGroup& group) {
    group.clear_offered();
    group.set_held(group.held() + 1);
    group.set_holder(to.holder);
    group.set_consumer(to.number);
    return Status();
  });
}

Status Queues::add_held(uint64_t holder_id, const proto::Held& held) {
  proto::Holder* holder = records_.change_holder(holder_id);
  ASSERT(holder != nullptr);
  const uint64_t number = holder->deliveries() + 1;
  holder->set_deliveries(number);
  if (held.consumer() != 0) woken_holders_.insert(holder_id);
  return records_.add(key::of(key::holder_deliveries, {holder_id, number}), serialized(held));
}

Status Queues::get(Queue& queue, uint64_t holder, uint32_t most, proto::Outcome& outcome) {
  TRY_STATUS(check_holder(holder));
  queue.state.set_used_us(effects_.time().us);
  outcome.set_first(records_.holders().at(holder).deliveries() + 1);
  while (outcome.count() < most) {
    TRY(const Front* front, unexpired_front(queue));
    const uint64_t number = records_.holders().at(holder).deliveries() + 1;
    if (outcome.count() == 0) outcome.set_first(number);
    // A group may have fed a consumer of the holder meanwhile.
    if (front == nullptr || number != outcome.first() + outcome.count()) break;
    TRY(const Front taken, pop(queue));
    TRY_STATUS(deliver(queue, taken, {.holder = holder}));
    outcome.set_count(outcome.count() + 1);
  }
  outcome.set_ready(queue.state.ready());
  return {};
}

Status Queues::settle(uint64_t holder, uint64_t delivery, Settlement kind) {
  const Bytes at = key::of(key::holder_deliveries, {holder, delivery});
  TRY(const auto stored, records_.get(at));
  if (!stored) return {};  // Cancel has given it back
  TRY(const auto held, parsed<proto::Held>(*stored));
  TRY_STATUS(records_.erase(at));
  if (!held.has_place()) return {};
  TRY(Queue * queue, records_.change_queue(held.queue()));
  if (queue == nullptr) return erase_message(held.queue(), held.place());

  const auto& consumers = queue->consumers();
  if (const auto found = consumers.find({.holder = holder, .number = held.consumer()}); found != consumers.end()) {
    proto::Consumer consumer = found->second;
    consumer.set_unacknowledged(consumer.unacknowledged() - 1);
    queue->put_consumer(consumer);
  }
  // A lease that has ended may still be used for a deletion, so Receive moves its message instead.
  const proto::Policy& policy = queue->policy();
  const bool is_exhausted = kind == proto::Command::Settle::REQUEUE && policy.deliveries_max() > 0 &&
                            held.failures() + 1 >= policy.deliveries_max();
  return end_delivery(*queue, held, is_exhausted ? proto::Command::Settle::REJECT : kind);
}

Status Queues::end_delivery(Queue& queue, const proto::Held& held, Settlement kind) {
  using Settle = proto::Command::Settle;
  queue.state.set_unacknowledged(queue.state.unacknowledged() - 1);
  if (kind == Settle::ACKNOWLEDGE) {
    queue.state.set_acknowledged(queue.state.acknowledged() + 1);
    TRY_STATUS(erase_settled(held.queue(), held.place()));
  } else if (kind == Settle::REJECT && !queue.policy().has_dead_letter_exchange() &&
             !queue.policy().redrive_queue().empty()) {
    TRY_STATUS(redrive(queue, held.place(), queue.policy().redrive_queue(), held.failures() + 1));
  } else if (kind == Settle::REJECT) {
    TRY_STATUS(dead_letter(queue, held.place(), held.body_bytes(), Discard::rejected));
  } else {
    TRY_STATUS(requeue(queue, held, kind));
  }
  return leave_group(queue, held);
}

Status Queues::requeue(Queue& queue, const proto::Held& held, Settlement kind) {
  const uint64_t failures = held.failures() + (kind == proto::Command::Settle::REQUEUE ? 1 : 0);
  const bool is_unseen = kind == proto::Command::Settle::UNSEEN;
  if (is_unseen) queue.state.set_delivered(queue.state.delivered() - 1);
  if (queue.policy().has_delivery_limit() && failures > queue.policy().delivery_limit())
    return dead_letter(queue, held.place(), held.body_bytes(), Discard::delivery_limit);
  if (failures >= poison_returns) TRY_STATUS(note_poison(queue, held.place(), failures));
  count_ready(queue, +1, held.body_bytes());
  const Past past{.failures = failures,
                  .was_delivered = held.redelivered() || !is_unseen,
                  .first_leased_us = held.first_leased_us()};
  if (!held.group().empty()) return join_group(queue, held.group(), held.place(), past);
  rewind_selectors(queue, held.place());
  return list_returned(queue, held.place(), past);
}

/// For a message that is taken off.
Status Queues::drop(Queue& queue, const Front& front, Discard reason) {
  TRY_STATUS(dead_letter(queue, front.place, front.body_bytes, reason));
  return end_offer(queue, front.group);
}

Status Queues::dead_letter(Queue& queue, const proto::Place& place, uint64_t body_bytes, Discard reason) {
  proto::Errand errand = errand_for(queue, place, reason);
  if (!address_dead_letter(queue.policy(), errand)) {
    effects_.note_discard(reason, queue.definition.queue(), 1);
    return reason == Discard::rejected ? erase_settled(queue.id(), place) : erase_message(queue.id(), place);
  }
  // A queue that kept what its maximal length pushes out would have no maximal length.
  const bool is_kept =
      replay::keeps_letters(effects_.level()) && reason != Discard::maxlen && keeps_dead_letters(queue.definition);
  if (!is_kept) return add_errand(errand);
  errand.set_body_bytes(body_bytes);
  return keep_letter(queue, errand);
}

Status Queues::redrive(const Queue& queue, const proto::Place& place, const Bytes& target, uint64_t deliveries) {
  // Only a rejected message may come back to a queue in which it has died.
  proto::Errand errand = errand_for(queue, place, Discard::rejected);
  errand.set_routing_key(target);
  errand.set_deliveries(deliveries);
  return add_errand(errand);
}

proto::Errand Queues::errand_for(const Queue& queue, const proto::Place& place, Discard reason) const {
  proto::Errand errand;
  *errand.mutable_queue() = queue.definition.queue();
  *errand.mutable_place() = place;
  ASSERT(std::to_underlying(reason) < std::size(death_reasons));
  errand.set_reason(Bytes(death_reasons[std::to_underlying(reason)]));
  errand.set_time_us(effects_.time().us);
  return errand;
}

Status Queues::erase_message(uint64_t queue, const proto::Place& place) {
  if (records_.head().large_bodies() > 0) TRY_STATUS(erase_body_of(queue, place));
  return erase_without_body(queue, place);
}

Status Queues::erase_without_body(uint64_t queue, const proto::Place& place) {
  if (!records_.head().poisons().empty()) forget_poison(queue, place);
  records_.change_head().set_messages(records_.head().messages() - 1);
  return records_.messages().erase(Messages::Position::of(queue, place));
}

Status Queues::add_errand(const proto::Errand& errand) {
  const uint64_t number = records_.head().errands_end();
  records_.change_head().set_errands_end(number + 1);
  effects_.call_caretaker();
  return records_.put(key::errand(number), errand.SerializeAsString());
}

Status Queues::forward(const proto::Command::Forward& step) {
  if (records_.head().has_hold()) return fail(ErrorCode::wrong_epoch, "dead letters wait for a backup");
  if (step.keeper() != 0) return forward_kept(step);
  const proto::Head& head = records_.head();
  const auto outdated = [] { return fail(ErrorCode::wrong_epoch, "the errand is not at that step"); };
  if (step.errand() != head.first_errand() || step.errand() == head.errands_end()) return outdated();
  TRY(auto errand, records_.read<proto::Errand>(key::errand(step.errand())));
  if (errand.forwarded_to() != step.forwarded_to()) return outdated();
  // After a split both halves have the errand, and the one without its queue only takes the steps.
  const bool is_own = effects_.owns(key::name(errand.queue()));
  if (!step.has_target()) {
    records_.change_head().set_first_errand(step.errand() + 1);
    if (is_own && errand.has_place() && errand.forwarded_to().empty())
      effects_.note_discard(Discard::dead_letter, errand.queue(), 1);
    if (errand.has_place()) TRY_STATUS(erase_message(errand.queue().id(), errand.place()));
    return records_.erase(key::errand(step.errand()));
  }
  if (is_own)
    TRY_STATUS(send_dead_letter(errand, step));
  else
    errand.set_forwarded_to(step.target().name());
  return records_.put(key::errand(step.errand()), errand.SerializeAsString());
}

Message dead_letter_copy(Message message, const proto::Errand& errand, const proto::Command::Forward& step) {
  message.exchange = errand.exchange();
  if (errand.has_routing_key()) message.routing_key = errand.routing_key();
  message.properties = step.properties();
  message.ttl_ms.reset();
  message.prepare_move();
  message.earlier_deliveries = errand.deliveries();
  if (step.has_due_us()) {
    message.due_us = step.due_us();
    message.arrives_when_due = true;
  }
  return message;
}

/// Hands a copy over to the step's target, and notes that in the errand.
Status Queues::send_dead_letter(proto::Errand& errand, const proto::Command::Forward& step) {
  TRY(const Bytes value, records_.messages().get(Messages::Position::of(errand.queue().id(), errand.place())));
  TRY(const Message stored, Message::decode(StoredMessage::in(value).encoded));
  Message message = dead_letter_copy(stored, errand, step);
  proto::Command arrival;
  *arrival.mutable_queue() = step.target();
  if (message.is_large()) {
    TRY(message.large_body_id, send_body(message.large_body_id, step));
    arrival.mutable_enqueue()->set_large_body(message.large_body_id);
  }
  arrival.mutable_enqueue()->add_messages(message.encode());
  arrival.mutable_enqueue()->set_is_dead_letter(replay::marks_dead_letters(effects_.level()));
  arrival.mutable_enqueue()->set_is_admitted(step.keeper() != 0);
  const std::optional<uint32_t> group = step.has_group() ? std::optional(step.group()) : std::nullopt;
  if (!defects_.has(defect::drop_dead_letters))
    TRY_STATUS(step.may_park() ? send_or_park(arrival, step.group()) : effects_.send(arrival, group));
  errand.set_forwarded_to(step.target().name());
  return {};
}

/// Commands that are parked already go first, so the target gets its dead letters in order.
Status Queues::send_or_park(const proto::Command& arrival, uint32_t group) {
  TRY(const auto stored, records_.get(key::parking(group)));
  if (!stored) {
    Status sent = effects_.send(arrival, group);
    if (sent || sent.error().code != ErrorCode::overloaded) return sent;
    TRY_STATUS(send_parked_after(parked_retry, group));
  }
  TRY(auto parking, parsed<proto::Parking>(stored.value_or("")));
  TRY_STATUS(records_.put(key::parked(group, parking.end()), arrival.SerializeAsString()));
  parking.set_end(parking.end() + 1);
  records_.change_head().set_messages(records_.head().messages() + 1);
  return records_.put(key::parking(group), parking.SerializeAsString());
}

Status Queues::send_parked(uint32_t group) {
  TRY(auto parking, records_.read<proto::Parking>(key::parking(group)));
  while (parking.first() < parking.end() && steps_left_ > 0) {
    TRY(const auto arrival, records_.read<proto::Command>(key::parked(group, parking.first())));
    if (!effects_.send(arrival, group)) break;  // the outbox is full again
    TRY_STATUS(records_.erase(key::parked(group, parking.first())));
    parking.set_first(parking.first() + 1);
    records_.change_head().set_messages(records_.head().messages() - 1);
    steps_left_ -= 1 + static_cast<int64_t>(arrival.ByteSizeLong() / bytes_of_a_step);
  }
  if (parking.first() == parking.end()) return records_.erase(key::parking(group));
  TRY_STATUS(send_parked_after(steps_left_ > 0 ? parked_retry : Duration::zero(), group));
  return records_.put(key::parking(group), parking.SerializeAsString());
}

Status Queues::send_parked_after(Duration pause, uint32_t group) {
  proto::Command later;
  later.set_send_parked(group);
  return effects_.run_at(key::parking(group), {effects_.time().us + pause / 1us}, later);
}

}  // namespace asterism::queues
