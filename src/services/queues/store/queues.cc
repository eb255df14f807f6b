#include "services/queues/store/queues.h"

#include "engine/base/assert.h"
#include "services/queues/defects.h"
#include "services/queues/limits.h"
#include "services/queues/routing/topology.h"
#include "services/queues/store/policy.h"

namespace asterism::queues {

namespace {

constexpr int64_t steps_of_a_command = 1024;

std::unexpected<Error> refuse_queue(ErrorCode code, const Queue& queue, std::string_view why) {
  const proto::QueueName& name = queue.definition.queue();
  return fail(code, "queue '{}' in vhost '{}' {}", name.name(), name.vhost(), why);
}

void describe_into(const Queue& queue, proto::Outcome& outcome) {
  *outcome.mutable_queue()->mutable_definition() = queue.definition;
  *outcome.mutable_queue()->mutable_state() = queue.state;
}

}  // namespace

Result<proto::Outcome> Queues::take(const proto::Command& command) {
  steps_left_ = steps_of_a_command;
  TRY_STATUS(end_lapsed_hold());
  proto::Outcome outcome;
  const Status taken = take_kind(command, outcome);
  TRY_STATUS(discard_body(command.enqueue().large_body()));
  for (const uint64_t id : std::set(records_.changed_queues())) {
    TRY(Queue * queue, records_.change_queue(id));
    TRY_STATUS(tend(*queue));
  }
  for (const uint64_t holder : std::exchange(woken_holders_, {})) effects_.wake(key::holder(holder));
  TRY_STATUS(records_.save());
  TRY_STATUS(taken);
  return outcome;
}

Status Queues::check_holder(uint64_t id) const {
  const auto found = records_.holders().find(id);
  if (found != records_.holders().end() && !found->second.dropping()) return {};
  return fail(ErrorCode::closed, "the cluster took this node for dead, and has requeued its unacknowledged messages");
}

Status Queues::take_kind(const proto::Command& command, proto::Outcome& outcome) {
  using Command = proto::Command;
  const uint64_t holder = command.holder();
  if (command.has_drop_holder()) return drop_holder(holder);
  if (command.has_conclude()) return conclude(holder, command.conclude(), outcome);
  if (command.has_inquire()) return answer_inquiry(holder, command.inquire());
  if (command.has_open_holder()) {
    records_.add_holder(holder, command.open_holder());
    effects_.call_caretaker();
    return {};
  }
  if (holder != 0) TRY_STATUS(check_holder(holder));
  switch (command.kind_case()) {
    case Command::kDeclare:
      return declare(command, outcome);
    case Command::kCancel:
      return cancel({.holder = holder, .number = command.cancel().consumer()}, command.cancel().after());
    case Command::kRecall:
      return recall({.holder = holder, .number = command.recall().consumer()}, command.recall().after());
    case Command::kSetWindow:
      return set_window({.holder = holder, .number = command.set_window().number()}, command.set_window());
    case Command::kDrain:
      return drain({.holder = holder, .number = command.drain()}, outcome);
    case Command::kSettle:
      for (const uint64_t each : command.settle().deliveries())
        TRY_STATUS(settle(holder, each, command.settle().kind()));
      return {};
    case Command::kStage:
      return stage(holder, command.stage(), outcome);
    case Command::kPiece:
      return add_piece(holder, command.piece());
    case Command::kDiscardBody:
      return discard_body(command.discard_body());
    case Command::kTend: {
      TRY(Queue * due, records_.change_queue(command.tend()));
      if (due != nullptr) due->state.clear_timer_us();
      return {};
    }
    case Command::kSweep:
      return sweep(command.sweep());
    case Command::kForward:
      return forward(command.forward());
    case Command::kBeginPolicyRound:
      begin_policy_round(command.policies_digest());
      return {};
    case Command::kEndPolicyRound:
      if (command.end_policy_round() == records_.head().policy_round())
        records_.change_head().set_is_applying_policies(false);
      return {};
    case Command::kSendParked:
      return send_parked(command.send_parked());
    case Command::kHold:
      return begin_hold(command.hold());
    case Command::kRelease:
      return release_hold(command.release());
    case Command::kForgetRetained:
      return forget_retained(command.forget_retained());
    default:
      return take_by_name(command, outcome);
  }
}

Status Queues::take_by_name(const proto::Command& command, proto::Outcome& outcome) {
  TRY(const uint64_t id, records_.id_of(command.queue()));
  outcome.set_missing(id == 0);
  if (id == 0 && command.enqueue().is_dead_letter()) effects_.note_discard(Discard::dead_letter, command.queue(), 1);
  if (id == 0 && (command.has_enqueue() || command.has_delete_queue())) return {};
  if (id == 0) return no_such("queue", command.queue().name(), command.queue().vhost());
  TRY(Queue * queue, records_.change_queue(id));
  return take_for_queue(command, *queue, outcome);
}

Status Queues::take_for_queue(const proto::Command& command, Queue& queue, proto::Outcome& outcome) {
  using Command = proto::Command;
  if (command.has_revision() && command.revision() != queue.definition.revision())
    return refuse_queue(ErrorCode::wrong_epoch, queue, "was changed meanwhile");
  if (command.has_enqueue()) return enqueue(queue, command.enqueue(), outcome);
  const uint64_t owner = queue.definition.owner();
  const bool asks_for_owner = command.declare().definition().owner() != 0;
  const bool is_foreign = owner != 0 && command.connection() != 0 && command.connection() != owner;
  if (is_foreign || (command.has_declare() && asks_for_owner != (owner != 0))) return is_locked(command.queue());
  switch (command.kind_case()) {
    case Command::kDeclare:
    case Command::kTouch:
      queue.state.set_used_us(effects_.time().us);
      TRY_STATUS(advance(queue));
      describe_into(queue, outcome);
      return {};
    case Command::kDeleteQueue:
      describe_into(queue, outcome);
      return delete_if(queue, command.delete_queue());
    case Command::kPurge:
      describe_into(queue, outcome);
      return purge(queue, Discard::purged);
    case Command::kConsume: {
      proto::Consumer consumer = command.consume();
      consumer.set_holder(command.holder());
      return consume(queue, std::move(consumer));
    }
    case Command::kGet:
      return get(queue, command.holder(), command.get(), outcome);
    case Command::kAlter:
      note_policies(command.policies_digest());
      return alter(queue, command.alter());
    case Command::kWake:
      return wake(queue);
    case Command::kClaim:
      if (queue.definition.is_resting()) queue.state.set_restorer(command.claim());
      return {};
    case Command::kReceive:
      return receive(queue, command.receive(), outcome);
    case Command::kChangeLeases:
      for (const auto& change : command.change_leases().changes()) {
        TRY(const proto::Outcome::LeaseChange changed, change_lease(queue, change));
        outcome.add_lease_changes(changed);
      }
      return {};
    default:
      return fail(ErrorCode::unsupported, "an unknown command about queues");
  }
}

Status Queues::declare(const proto::Command& command, proto::Outcome& outcome) {
  TRY(const uint64_t id, records_.id_of(command.queue()));
  if (id != 0) {
    TRY(Queue * existing, records_.change_queue(id));
    return take_for_queue(command, *existing, outcome);
  }
  if (records_.head().queues() >= group_queues_max)
    return fail(ErrorCode::too_large, "the cluster has about {} queues: delete some", group_queues_max * group_count);
  proto::Definition definition = command.declare().definition();
  // The topology has chosen the id of a local queue. One that is passed was deleted, or will never be made.
  const uint64_t chosen = definition.queue().id();
  if (chosen != 0 && chosen <= records_.head().last_queue()) return fail(ErrorCode::wrong_epoch, "the id is too low");
  *definition.mutable_queue() = command.queue();
  definition.mutable_queue()->set_id(chosen);
  definition.set_holder(command.holder());
  TRY(Queue * queue, records_.add_queue(std::move(definition)));
  note_policies(command.policies_digest());
  if (command.holder() != 0) TRY_STATUS(records_.put(key::of(key::holder_queues, {command.holder(), queue->id()}), ""));
  return take_for_queue(command, *queue, outcome);
}

void Queues::begin_policy_round(uint64_t digest) {
  proto::Head& head = records_.change_head();
  head.set_policies_digest(digest);
  head.set_is_applying_policies(true);
  head.set_policy_round(head.policy_round() + 1);
  effects_.call_caretaker();
}

/// A queue follows these policies from now on. If the others do not, the leader must look at all queues again.
void Queues::note_policies(uint64_t digest) {
  if (digest != records_.head().policies_digest()) begin_policy_round(records_.head().policies_digest());
}

Status Queues::alter(Queue& queue, const proto::Definition& wanted) {
  // A new policy must not delete a backlog or a queue for the time that has passed before it.
  if (wanted.policy_definition() != queue.definition.policy_definition()) {
    const auto ttl_ms = [](const proto::Policy& of) {
      return of.has_message_ttl_ms() ? of.message_ttl_ms() : UINT64_MAX;
    };
    if (ttl_ms(wanted.policy()) < ttl_ms(queue.policy())) queue.state.set_woken_us(effects_.time().us);
    queue.state.set_used_us(effects_.time().us);
  }
  queue.definition.set_policy_name(wanted.policy_name());
  queue.definition.set_policy_definition(wanted.policy_definition());
  queue.definition.set_arguments(wanted.arguments());
  *queue.definition.mutable_policy() = wanted.policy();
  queue.definition.set_revision(queue.definition.revision() + 1);
  // They have the time to live of before.
  queue.front.reset();
  queue.upcoming.clear();
  return records_.put(key::definition(queue.id()), queue.definition.SerializeAsString());
}

/// Messages that were unacknowledged in the backup are ready here, and must not push others out of the queue.
Status Queues::wake(Queue& queue) {
  if (!queue.definition.is_resting()) return {};
  queue.definition.set_is_resting(false);
  queue.state.clear_restorer();
  queue.state.set_used_us(effects_.time().us);
  queue.state.set_woken_us(effects_.time().us);
  queue.state.set_restored_ready(queue.state.ready());
  queue.state.set_restored_bytes(queue.state.ready_bytes());
  // Their time to live counts from their arrival.
  queue.front.reset();
  queue.upcoming.clear();
  return records_.put(key::definition(queue.id()), queue.definition.SerializeAsString());
}

Status Queues::delete_if(Queue& queue, const proto::Command::Delete& conditions) {
  if (conditions.if_unused() && !queue.consumers().empty())
    return refuse_queue(ErrorCode::invalid_argument, queue, "in use");
  if (conditions.if_empty() && (!holds_no_backlog(queue.state) || count_in(queue.state, proto::Schedule::DELAYED) > 0))
    return refuse_queue(ErrorCode::invalid_argument, queue, "not empty");
  return delete_queue(queue);
}

/// Unacknowledged messages are deleted when they are settled.
Status Queues::delete_queue(Queue& queue) {
  while (!queue.consumers().empty()) {
    const ConsumerId id = queue.consumers().begin()->first;
    queue.erase_consumer(id);
    TRY_STATUS(records_.erase(key::of(key::holder_consumers, {id.holder, id.number})));
    proto::Held news;
    news.set_consumer(id.number);
    TRY_STATUS(add_held(id.holder, news));
  }
  TRY_STATUS(purge(queue, Discard::queue_deleted));
  proto::Errand unbinding;
  *unbinding.mutable_queue() = queue.definition.queue();
  TRY_STATUS(add_errand(unbinding));
  return erase_queue(queue);
}

/// It is purged, and has no consumers.
Status Queues::erase_queue(Queue& queue) {
  if (const uint64_t holder = queue.definition.holder(); holder != 0)
    TRY_STATUS(records_.erase(key::of(key::holder_queues, {holder, queue.id()})));
  if (queue.state.has_timer_us()) TRY_STATUS(effects_.run_never(key::state(queue.id())));
  effects_.wake(key::state(queue.id()));
  return records_.erase_queue(queue);
}

/// Delayed and leased messages, and kept dead letters, go too.
Status Queues::purge(Queue& queue, std::optional<Discard> reason) {
  proto::QueueState& state = queue.state;
  if (state.ready() == 0 && !state.has_extras()) return {};
  const uint64_t scheduled = count_in(state, proto::Schedule::DELAYED) + count_in(state, proto::Schedule::LEASES);
  if (reason) effects_.note_discard(*reason, queue.definition.queue(), state.ready() + scheduled);
  proto::Command later;
  proto::Command::Sweep& all = *later.mutable_sweep();
  all.set_queue(queue.id());
  all.set_generation(state.generation());
  all.set_body_bytes(state.ready_bytes() + state.delayed_bytes() + state.kept_letter_bytes());
  *all.mutable_lanes() = state.lanes();
  for (proto::Lane& lane : *state.mutable_lanes()) {
    lane.set_head(lane.tail());
    lane.set_returned(0);
  }
  state.set_generation(state.generation() + 1);
  state.set_ready(0);
  state.set_ready_bytes(0);
  state.set_unacknowledged(state.unacknowledged() - count_in(state, proto::Schedule::LEASES));
  state.clear_schedules();
  state.set_has_extras(false);
  state.set_delayed_bytes(0);
  state.set_unsorted(0);
  state.set_kept_letters(0);
  state.set_kept_letter_bytes(0);
  TRY_STATUS(records_.set_letter_keeper(queue.id(), false));
  state.set_sweeps(state.sweeps() + 1);
  queue.front.reset();
  return effects_.run_at(key::returned(all.queue(), all.generation()), effects_.time(), later);
}

Status Queues::sweep(proto::Command::Sweep rest) {
  const Bytes returned = key::returned(rest.queue(), rest.generation());
  TRY(const auto pairs, records_.first_pairs(returned, rest.returned_from(), steps_left_));
  for (const auto& [at, failures] : pairs) {
    TRY_STATUS(erase_message(rest.queue(), key::place_in(at)));
    TRY_STATUS(records_.erase(at));
    rest.set_returned_from(at);
    --steps_left_;
  }
  for (int priority = 0; priority < rest.lanes_size(); ++priority) {
    proto::Place place;
    place.set_priority(priority);
    for (proto::Lane& lane = *rest.mutable_lanes(priority); lane.head() < lane.tail() && steps_left_ > 0;
         --steps_left_) {
      place.set_sequence(lane.head());
      TRY_STATUS(erase_message(rest.queue(), place));
      lane.set_head(lane.head() + 1);
    }
  }
  TRY_STATUS(sweep_extras(rest));
  if (steps_left_ <= 0) {
    proto::Command later;
    *later.mutable_sweep() = std::move(rest);
    return effects_.run_at(returned, effects_.time(), later);
  }
  records_.change_head().set_backlog_bytes(records_.head().backlog_bytes() - rest.body_bytes());
  TRY(Queue * queue, records_.change_queue(rest.queue()));
  if (queue != nullptr) queue->state.set_sweeps(queue->state.sweeps() - 1);
  effects_.wake(key::state(rest.queue()));
  return {};
}

Status Queues::sweep_extras(proto::Command::Sweep& rest) {
  if (steps_left_ <= 0) return {};
  const Bytes extras = key::extras(rest.queue(), rest.generation());
  std::vector<Bytes> keys;
  TRY_STATUS(records_.scan(extras, rest.extras_from(), [&](BytesView at, BytesView value) {
    keys.emplace_back(at);
    steps_left_ -= 1 + static_cast<int64_t>(value.size() / bytes_of_a_step);
    return steps_left_ > 0;
  }));
  for (const Bytes& at : keys) {
    const char kind = at[extras.size()];
    if (kind == key::lease || kind == key::waiting) TRY_STATUS(erase_message(rest.queue(), key::place_in(at)));
    if (kind == key::kept_letter) TRY_STATUS(sweep_kept_letter(rest.queue(), at));
    if (kind == key::schedule && at[extras.size() + 1] == proto::Schedule::DELAYED) TRY_STATUS(forget_delayed(at));
    TRY_STATUS(records_.erase(at));
    rest.set_extras_from(at);
  }
  return {};
}

/// The caller erases its record.
Status Queues::forget_delayed(BytesView at) {
  records_.change_head().set_messages(records_.head().messages() - 1);
  if (records_.head().large_bodies() == 0) return {};
  TRY(const Bytes value, records_.get_existing(at));
  TRY(const Message message, Message::decode(StoredMessage::in(value).encoded));
  return message.is_large() ? erase_body(message.large_body_id) : Status();
}

Status Queues::consume(Queue& queue, proto::Consumer consumer) {
  const auto& others = queue.consumers();
  if (!others.empty() && (consumer.exclusive() || others.begin()->second.exclusive()))
    return refuse_queue(ErrorCode::unauthorized, queue, "in exclusive use");
  if (others.size() >= queue_consumers_max)
    return refuse_queue(ErrorCode::too_large, queue, fmt::format("has {} consumers", queue_consumers_max));
  if (!consumer.selector().empty()) TRY_STATUS(queue.selector(consumer.selector()));
  consumer.set_standby(queue.policy().single_active_consumer() && !others.empty());
  queue.state.set_turns(queue.state.turns() + 1);
  consumer.set_turn(queue.state.turns());
  queue.put_consumer(consumer);
  return records_.put(key::of(key::holder_consumers, {consumer.holder(), consumer.number()}), varint_of(queue.id()));
}

/// Null if the consumer has ended.
Result<Queue*> Queues::queue_of(ConsumerId consumer) {
  TRY(const auto id, records_.get(key::of(key::holder_consumers, {consumer.holder, consumer.number})));
  if (!id) return nullptr;
  return records_.change_queue(decode_number(*id));
}

/// It may delete the queue.
Status Queues::remove_consumer(Queue& queue, ConsumerId id) {
  const bool was_single_active = queue.policy().single_active_consumer() && !queue.consumers().at(id).standby();
  queue.erase_consumer(id);
  queue.state.set_used_us(effects_.time().us);
  TRY_STATUS(records_.erase(key::of(key::holder_consumers, {id.holder, id.number})));
  if (queue.consumers().empty()) return queue.definition.auto_delete() ? delete_queue(queue) : Status();
  if (!was_single_active) return {};
  const auto rank = [](const auto& each) { return std::pair(~each.second.priority(), each.second.turn()); };
  proto::Consumer next = std::ranges::min_element(queue.consumers(), {}, rank)->second;
  next.set_standby(false);
  queue.put_consumer(next);
  return {};
}

/// Closes the consumer's window, and settles its deliveries behind the number `after`.
Status Queues::take_back(ConsumerId id, uint64_t after, Settlement kind) {
  // What returns to a group must not reach it again.
  TRY_STATUS(set_window(id, proto::Consumer()));
  const Bytes from = key::of(key::holder_deliveries, {id.holder, after + 1});
  TRY(const auto unread, records_.first_pairs(key::of(key::holder_deliveries, {id.holder}), from, SIZE_MAX));
  for (const auto& [at, value] : unread) {
    TRY(const auto held, parsed<proto::Held>(value));
    const bool is_awaited_news = kind == proto::Command::Settle::UNSEEN && !held.has_place();
    if (held.consumer() == id.number && !is_awaited_news) TRY_STATUS(settle(id.holder, key::last_number(at), kind));
  }
  return {};
}

Status Queues::cancel(ConsumerId id, uint64_t after) {
  TRY_STATUS(take_back(id, after, proto::Command::Settle::GIVE_BACK));
  TRY(Queue * queue, queue_of(id));
  return queue != nullptr ? remove_consumer(*queue, id) : Status();
}

Status Queues::recall(ConsumerId id, uint64_t after) {
  TRY_STATUS(take_back(id, after, proto::Command::Settle::UNSEEN));
  proto::Held news;
  news.set_consumer(id.number);
  news.set_ends_recall(true);
  return add_held(id.holder, news);
}

Status Queues::set_window(ConsumerId id, const proto::Consumer& wanted) {
  TRY(Queue * queue, queue_of(id));
  if (queue == nullptr) return {};
  proto::Consumer consumer = queue->consumers().at(id);
  consumer.set_window(wanted.window());
  if (wanted.has_limit()) consumer.set_limit(wanted.limit());
  queue->put_consumer(consumer);
  return {};
}

Status Queues::drain(ConsumerId id, proto::Outcome& outcome) {
  TRY(Queue * queue, queue_of(id));
  if (queue == nullptr) return fail(ErrorCode::not_found, "the queue is deleted");
  TRY_STATUS(advance(*queue));
  if (steps_left_ <= 0) return {};
  proto::Consumer consumer = queue->consumers().at(id);
  consumer.set_limit(consumer.delivered());
  queue->put_consumer(consumer);
  outcome.set_drained_at(consumer.delivered());
  return {};
}

/// Ends its consumers, deletes its exclusive queues and requeues its messages.
Status Queues::drop_holder(uint64_t id) {
  proto::Holder* holder = records_.change_holder(id);
  if (holder == nullptr) return {};
  if (!holder->dropping()) TRY_STATUS(send_inquiries(id));
  holder->set_dropping(true);
  effects_.wake(key::holder(id));
  const auto first = [&](char kind) {
    return records_.first_pairs(key::of(kind, {id}), "", std::max<int64_t>(steps_left_, 0));
  };
  TRY(const auto consumers, first(key::holder_consumers));
  for (const auto& [at, stored] : consumers) {
    TRY(Queue * queue, records_.change_queue(decode_number(stored)));
    TRY_STATUS(remove_consumer(*queue, {.holder = id, .number = key::last_number(at)}));
  }
  steps_left_ -= std::ssize(consumers);
  TRY(const auto exclusive, first(key::holder_queues));
  for (const auto& [at, nothing] : exclusive) {
    TRY(Queue * queue, records_.change_queue(key::last_number(at)));
    TRY_STATUS(delete_queue(*queue));
  }
  steps_left_ -= std::ssize(exclusive);
  // A transaction may have acknowledged some of the deliveries. Its conclusion calls this again.
  TRY(const auto undecided, transactions_of(id, 1));
  if (steps_left_ > 0 && !undecided.empty()) return {};
  TRY(const auto deliveries, first(key::holder_deliveries));
  const auto kind =
      defects_.has(defect::drop_unacknowledged) ? proto::Command::Settle::ACKNOWLEDGE : proto::Command::Settle::REQUEUE;
  for (const auto& [at, held] : deliveries) TRY_STATUS(settle(id, key::last_number(at), kind));
  steps_left_ -= std::ssize(deliveries);
  if (steps_left_ > 0) {
    TRY_STATUS(discard_bodies_of(id));
    return records_.erase_holder(id);
  }
  proto::Command rest;
  rest.set_holder(id);
  rest.set_drop_holder(true);
  return effects_.run_at(key::holder(id), effects_.time(), rest);
}

}  // namespace asterism::queues
