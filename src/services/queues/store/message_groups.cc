// Message groups: a group offers its first message to consumers, and the others wait until that is settled.
#include "services/queues/defects.h"
#include "services/queues/store/queues.h"

namespace asterism::queues {

namespace {

Bytes waiting_in(const Queue& queue, const Bytes& group) {
  return queue.extra(key::waiting) + static_cast<char>(group.size()) + group;
}

Bytes starved_by(const Queue& queue, ConsumerId id) {
  return key::extras(queue.id(), queue.state.generation()) + key::of(key::starved, {id.holder, id.number});
}

bool is_empty(const proto::MessageGroup& group) {
  return !group.has_offered() && group.waiting() == 0 && group.held() == 0 && group.leased().empty();
}

bool precedes(const proto::Place& a, const proto::Place& b) {
  return std::pair(a.priority(), a.sequence()) < std::pair(b.priority(), b.sequence());
}

}  // namespace

/// Afterwards the group hands on what it can.
Status Queues::change_group(Queue& queue, const Bytes& name, const ChangeGroup& change) {
  const Bytes at = queue.extra(key::message_group) + name;
  TRY(const auto stored, records_.get(at));
  TRY(auto group, parsed<proto::MessageGroup>(stored.value_or("")));
  TRY_STATUS(change(group));
  TRY_STATUS(feed_owner(queue, name, group));
  const auto is_behind_a_lease = [&](const proto::Place& place) {
    const auto is_earlier = [&](uint64_t leased) { return leased <= place.sequence(); };
    return std::ranges::any_of(group.leased(), is_earlier) && !defects_.has(defect::ignore_group_locks);
  };
  if (!group.has_offered() && group.waiting() > 0 && group.held() == 0 && !is_behind_a_lease(group.waiting_from())) {
    TRY(const Front first, first_waiting(queue, name, group));
    if (!is_behind_a_lease(first.place)) {
      TRY_STATUS(unlist_waiting(queue, group, first));
      TRY_STATUS(offer(queue, group, first.place, first.past));
    }
  }
  if (is_empty(group)) return records_.erase(at);
  queue.state.set_has_extras(true);
  return records_.put(at, group.SerializeAsString());
}

Status Queues::offer(Queue& queue, proto::MessageGroup& group, const proto::Place& place, const Past& past) {
  *group.mutable_offered() = place;
  rewind_selectors(queue, place);
  return list_returned(queue, place, past);
}

/// Moves the heads of the lanes into their groups, until they have none or the command has no steps left.
Status Queues::sort_heads(Queue& queue) {
  for (int priority = 0; priority < queue.state.lanes_size() && queue.state.unsorted() > 0; ++priority) {
    const proto::Lane& lane = queue.state.lanes(priority);
    while (lane.head() < lane.tail() && steps_left_ > 0) {
      TRY(const Front head, first_undelivered(queue, priority));
      if (head.group.empty()) break;
      TRY_STATUS(sort_head(queue, head));
    }
  }
  return {};
}

Status Queues::sort_head(Queue& queue, const Front& head) {
  TRY_STATUS(unlist(queue, head));
  queue.state.set_unsorted(queue.state.unsorted() - 1);
  return join_group(queue, head.group, head.place, head.past);
}

/// For a message that counts as ready.
Status Queues::join_group(Queue& queue, const Bytes& name, const proto::Place& place, const Past& past) {
  return change_group(queue, name, [&](proto::MessageGroup& group) -> Status {
    if (is_empty(group)) return offer(queue, group, place, past);
    if (group.has_offered() && precedes(place, group.offered())) {
      const Bytes at = key::with_place(queue.returned(), group.offered().priority(), group.offered().sequence());
      TRY(const Bytes its_past, records_.get_existing(at));
      TRY(const Front later, front_at(queue, at, its_past));
      TRY_STATUS(unlist(queue, later));
      TRY_STATUS(add_waiting(queue, name, group, later.place, later.past));
      group.clear_offered();
    }
    return add_waiting(queue, name, group, place, past);
  });
}

Status Queues::add_waiting(Queue& queue, const Bytes& name, proto::MessageGroup& group, const proto::Place& place,
                           const Past& past) {
  if (group.waiting() == 0 || precedes(place, group.waiting_from())) *group.mutable_waiting_from() = place;
  group.set_waiting(group.waiting() + 1);
  return records_.put(key::with_place(waiting_in(queue, name), place.priority(), place.sequence()), past.encode());
}

Result<Front> Queues::first_waiting(const Queue& queue, const Bytes& name, const proto::MessageGroup& group) const {
  const Bytes waiting = waiting_in(queue, name);
  const Bytes from = key::with_place(waiting, group.waiting_from().priority(), group.waiting_from().sequence());
  TRY(const auto first, records_.first_pairs(waiting, from, 1));
  if (first.empty()) return fail(ErrorCode::corrupt, "a group of queue {} lacks its messages", queue.id());
  return front_at(queue, first.front().first, first.front().second);
}

/// It still counts as ready.
Status Queues::unlist_waiting(Queue& queue, proto::MessageGroup& group, const Front& first) {
  group.set_waiting(group.waiting() - 1);
  *group.mutable_waiting_from() = first.place;
  return records_.erase(
      key::with_place(waiting_in(queue, first.group), first.place.priority(), first.place.sequence()));
}

/// A consumer that holds messages of the group gets the following ones too.
Status Queues::feed_owner(Queue& queue, const Bytes& name, proto::MessageGroup& group) {
  const auto owner = queue.consumers().find({.holder = group.holder(), .number = group.consumer()});
  const bool has_owner = group.held() > 0 && group.leased().empty() && owner != queue.consumers().end();
  while (has_owner && group.waiting() > 0) {
    if (!has_room(owner->second) || steps_left_ <= 0) return note_starving(queue, name, group, true);
    TRY(const Front next, first_waiting(queue, name, group));
    TRY(const bool is_wanted, matches(queue, owner->second.selector(), next.place));
    if (!is_wanted || has_expired(next)) break;
    TRY_STATUS(unlist_waiting(queue, group, next));
    count_ready(queue, -1, next.body_bytes);
    steps_left_ -= 1 + static_cast<int64_t>(next.body_bytes / bytes_of_a_step);
    TRY_STATUS(hold(queue, next, owner->first));
    group.set_held(group.held() + 1);
  }
  return note_starving(queue, name, group, false);
}

/// A consumer may get room without settling a message of the group, as by credit.
Status Queues::note_starving(Queue& queue, const Bytes& name, proto::MessageGroup& group, bool is_starved) {
  if (group.is_starved() == is_starved) return {};
  group.set_is_starved(is_starved);
  const ConsumerId owner{.holder = group.holder(), .number = group.consumer()};
  if (!is_starved) return records_.erase(starved_by(queue, owner) + name);
  proto::Consumer consumer = queue.consumers().at(owner);
  consumer.set_may_have_starved_groups(true);
  queue.put_consumer(consumer);
  return records_.put(starved_by(queue, owner) + name, "");
}

Status Queues::feed_starved(Queue& queue) {
  for (const ConsumerId id : std::set(queue.consumers_with_starved_groups())) {
    const Bytes starved = starved_by(queue, id);
    for (Bytes from; steps_left_ > 0 && has_room(queue.consumers().at(id)); --steps_left_) {
      TRY(const auto first, records_.first_pairs(starved, from, 1));
      if (first.empty()) {
        proto::Consumer fed = queue.consumers().at(id);
        fed.set_may_have_starved_groups(false);
        queue.put_consumer(fed);
        break;
      }
      from = first.front().first;
      TRY_STATUS(change_group(queue, from.substr(starved.size()), [](proto::MessageGroup&) { return Status(); }));
    }
  }
  return {};
}

/// The message that the group has offered has left the queue without a delivery.
Status Queues::end_offer(Queue& queue, const Bytes& name) {
  if (name.empty()) return {};
  return change_group(queue, name, [](proto::MessageGroup& group) {
    group.clear_offered();
    return Status();
  });
}

/// A delivery or a lease has ended.
Status Queues::leave_group(Queue& queue, const proto::Held& held) {
  // A purge has deleted the group.
  if (held.group().empty() || held.generation() != queue.state.generation()) return {};
  return change_group(queue, held.group(), [&](proto::MessageGroup& group) {
    auto& leased = *group.mutable_leased();
    if (const auto found = std::ranges::find(leased, held.place().sequence()); found != leased.end())
      leased.erase(found);
    else
      group.set_held(group.held() - 1);
    return Status();
  });
}

}  // namespace asterism::queues
