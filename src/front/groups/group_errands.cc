#include "front/groups/group_errands.h"

#include "engine/cluster/defects.h"
#include "engine/runtime/timeout.h"

namespace asterism::group_set {

constexpr Duration errand_again_after = 100ms, store_poll = 10ms;
constexpr Duration errand_limit = 2 * GroupClient::attempt_limit;
/// A step of the wall clock delays a timer by this at most.
constexpr Duration timer_sleep_max = 10s;

static Bytes with_room(BytesView bytes, size_t room) {
  Bytes copy;
  copy.reserve(bytes.size() + room);
  copy.append(bytes);
  return copy;
}

Task<Result<Bytes>> commit_entry(Member& member, ShardId group, Bytes bytes, size_t offset, Instant deadline) {
  const bool is_large = bytes.size() > large_message_bytes;
  if (is_large) co_await long_turn();
  // The log keeps the entry in memory, and appending the stamp would double its capacity.
  if (bytes.capacity() < bytes.size() + joined_bytes_max) {
    bytes = with_room(bytes, joined_bytes_max);
    if (is_large) co_await long_turn();
  }
  // A refused entry would be sent again, over links that may be the reason for the refusal.
  while (member.local_groups.must_wait(group, bytes.size())) {
    if (member.ports.executor.now() >= deadline)
      co_return fail(ErrorCode::overloaded, "the state store or the other replicas lag behind");
    co_await sleep_for(store_poll);
  }
  Entry stamp;
  stamp.set_time_us(member.ports.clock.wall_now().us);
  stamp.set_level(member.cluster.level());
  stamp.AppendToString(&bytes);  // joined messages parse as one
  OneShot<group::Committed> proposal;
  CO_TRY_STATUS(member.local_groups.propose(group, Buffer(std::move(bytes)).slice(offset), proposal.sender()));
  CO_TRY(auto committed, co_await proposal.receive());
  // Other replicas have other outcomes if a read has failed here.
  if (const auto& failure = member.state().failure()) co_return fail(*failure);
  co_return std::move(committed.outcome);
}

Errands::Errands(Member& member, Caller& caller, GroupMachine& machine)
    : member_(member), caller_(caller), machine_(machine), id_(machine.context_.id), tasks_(member.ports.executor) {
  tasks_.spawn(run_timers());
  tasks_.spawn(start_couriers());
}

Task<Status> Errands::commit(const Entry& entry) {
  const Instant deadline = member_.ports.executor.now() + errand_limit;
  CO_TRY_STATUS(co_await commit_entry(member_, id_, entry.SerializeAsString(), 0, deadline));
  co_return Status{};
}

Task<void> Errands::run_timers() {
  while (true)
    if (!co_await tend_first_timer()) co_await sleep_for(errand_again_after);
}

/// Waits for the first timer, or runs it. Errors: not_leader where it is due, and those of the map and of commit().
Task<Status> Errands::tend_first_timer() {
  co_await member_.local_groups.between_entries(id_);
  CO_TRY(const std::optional<WallTime> first, machine_.timers_.first());
  if (!first) co_return co_await woken(machine_.earlier_timer_);
  const WallTime now = member_.ports.clock.wall_now();
  if (now < *first) {
    const int64_t left_us = std::min(first->us - now.us, timer_sleep_max / 1us);
    (void)co_await with_timeout(left_us * 1us, woken(machine_.earlier_timer_));
    co_return Status{};
  }
  if (!member_.local_groups.is_leader(id_)) co_return fail(ErrorCode::not_leader, "the group is led elsewhere");
  Entry tick;
  tick.mutable_tick();
  co_return co_await commit(tick);
}

/// Each target has its own courier, so that one without a leader holds up no other.
Task<void> Errands::start_couriers() {
  while (true) {
    co_await member_.local_groups.between_entries(id_);
    for (const uint32_t target : machine_.outbox_.targets())
      if (couriers_.insert(target).second) tasks_.spawn(run_courier(target));
    co_await machine_.new_target_.wait();
  }
}

/// Destroyed only together with couriers_.
Task<void> Errands::run_courier(uint32_t target) {
  while (true) {
    co_await member_.local_groups.between_entries(id_);
    if (!machine_.outbox_.targets().contains(target)) break;
    if (!member_.local_groups.is_leader(id_) || !co_await deliver(target)) co_await sleep_for(errand_again_after);
  }
  couriers_.erase(target);
}

/// Sends only what is committed here, so a leader that was deposed can do no more than repeat commands.
Task<Status> Errands::deliver(uint32_t target) {
  Entry entry;
  Delivery& delivery = *entry.mutable_delivery();
  delivery.set_source(machine_.number());
  CO_TRY_STATUS(machine_.outbox_.read(target, delivery));
  uint64_t through = delivery.first() + delivery.commands_size() - 1;
  Request request;
  request.set_group(target);
  request.set_entry(std::exchange(entry, {}).SerializeAsString());

  const bool hasty = member_.options.defects.has(defect::drop_hand_over);
  const Duration limit = hasty ? errand_again_after : errand_limit + slowest_transfer(request.entry().size());
  const Instant deadline = member_.ports.executor.now() + limit;
  const Result<Reply> reply = co_await caller_.call(std::move(request), deadline);
  if (!reply && !hasty) co_return fail(reply.error());
  if (reply) through = reply->received();

  entry.mutable_receipt()->set_target(target);
  entry.mutable_receipt()->set_through(through);
  co_return co_await commit(entry);
}

}  // namespace asterism::group_set
