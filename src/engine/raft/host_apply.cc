// How a host applies committed entries and lets others read a machine, without holding the event loop.
#include "engine/raft/host_group.h"

namespace asterism::raft {

/// A group that has changed so much of its stored map in one batch waits until the store has room. Small entries can
/// make large changes, and a replica that catches up gets thousands at once.
constexpr uint64_t batch_changed_bytes_most = 2 << 20;
constexpr Duration store_room_poll = 10ms;
/// Host::tidy() looks once a second.
constexpr Duration checkpoint_after = 1s;
static_assert(checkpoint_after + 1s < StoredMap::held_time_max);

void Host::apply(Group& group, std::vector<Entry> entries) {
  if (!applies_) return;
  if (group.unapplied.empty())
    group.unapplied = std::move(entries);
  else
    std::ranges::move(entries, std::back_inserter(group.unapplied));
  if (group.applier.size() > 0) return;
  // Large entries of several groups would pile up in the store's memory.
  const bool is_large = !group.unapplied.empty() && group.unapplied.back().bytes().size() >= batch_changed_bytes_most;
  if (is_large && is_behind(group)) return group.applier.spawn(keep_applying(group));
  if (group.seat && group.seat->is_free()) group.seat_entries(*group.seat->free.try_acquire());
  if ((!group.seat || group.seat_of_entries) && begin_batch(group)) end_batch(group);
  if (!group.unapplied.empty()) group.applier.spawn(keep_applying(group));
}

Task<void> Host::keep_applying(Group& group) {
  while (group.batch || ((group.has_unapplied() || group.wants_checkpoint) && !stopped())) {
    if (group.batch) {
      do co_await group.batch->fiber->next_turn();
      while (!group.resume_batch());
    } else {
      co_await long_turn();
      const StoredMap* map = group.machine.stored_map();
      const size_t bytes = group.has_unapplied() ? group.unapplied[group.next_unapplied].bytes().size() : 0;
      while (map != nullptr && map->must_wait(bytes)) co_await sleep_for(store_room_poll);
      if (group.seat && !group.seat_of_entries) group.seat_entries(co_await group.seat->take());
      if (stopped() || !begin_batch(group)) continue;
    }
    end_batch(group);
    group.machine.on_progress();
    finish_reads(group);
    maybe_snapshot(group);
    touch(group);
  }
  group.seat_of_entries.release();
}

/// Says whether a batch is applied. Otherwise it has given way.
bool Host::begin_batch(Group& group) {
  Group::Batch& batch = group.batch.emplace(clock_.now());
  if (!group.seat) {
    apply_batch(group);
    return true;
  }
  ASSERT(group.seat_of_entries);
  batch.fiber.emplace(executor_, [this, &group] { apply_batch(group); });
  return group.resume_batch();
}

bool Host::Group::resume_batch() {
  StoredMap& map = *machine.stored_map();
  map.set_half_applied(false);
  const bool has_ended = batch->fiber->resume();
  map.set_half_applied(!has_ended);
  return has_ended;
}

/// Machines without a stored map get all entries at once: theirs are cheap, and the metadata must be replayed whole.
void Host::apply_batch(Group& group) {
  // What logging and replicating cost is not measured for each group.
  constexpr Duration entry_work = 10us, byte_work = 1ns;
  Group::Batch& batch = *group.batch;
  StoredMap* map = group.machine.stored_map();
  const uint64_t counted_before = thread_work.counted;
  const auto has_room = [&] {
    const Duration counted = work_unit * static_cast<int64_t>(thread_work.counted - counted_before);
    return map->changed_bytes() < batch_changed_bytes_most &&
           std::max(counted, clock_.now() - batch.began) < Executor::slice_time;
  };
  while (group.has_unapplied()) {
    // Moved out, because more entries may come while it gives way.
    const Entry entry = std::move(group.unapplied[group.next_unapplied++]);
    if (entry.kind == EntryKind::normal) batch.entries_work += entry_work + byte_work * entry.bytes().size();
    if (!apply_entry(group, entry)) return map->drop_changes();
    batch.last = entry.index;
    if (map != nullptr && !has_room()) break;
  }
  if (map == nullptr) return;
  map->commit(batch.last);
  if (std::exchange(group.wants_checkpoint, false)) map->checkpoint_in_parts();
}

/// False if the batch was stopped, which may have changed what the entry did.
bool Host::apply_entry(Group& group, const Entry& entry) {
  StoredMap* map = group.machine.stored_map();
  Result<Bytes> outcome = Bytes{};
  const bool known = map != nullptr && entry.index <= map->applied();
  if (entry.kind == EntryKind::normal && !known) outcome = group.machine.apply(entry);
  if (group.batch->fiber && group.batch->fiber->was_stopped()) return false;
  while (map != nullptr && !known) {
    const auto waiting = at_index_.extract({group.id, entry.index});
    if (waiting.empty()) break;
    map->commit(entry.index);
    map->checkpoint_in_parts();
    if (const auto listener = waiting.mapped().lock()) (*listener)(*map);
  }
  auto proposal = group.proposals.extract(entry.index);
  if (proposal.empty()) return true;
  if (proposal.mapped().term == entry.term) {
    proposal.mapped().sender.send(Committed{entry.index, std::move(outcome)});
  } else {
    proposal.mapped().sender.send(fail(ErrorCode::closed, "another leader's entry took the place"));
  }
  return true;
}

void Host::end_batch(Group& group) {
  const Group::Batch& batch = *group.batch;
  const LogIndex last = batch.last;
  const Duration took = clock_.now() - batch.began - (batch.fiber ? batch.fiber->suspended_time() : 0s);
  group.work_s.add(batch.began, std::chrono::duration<double>(batch.entries_work + took).count());
  if (const StoredMap* map = group.machine.stored_map()) {
    if (last != LogIndex()) group.work_since_snapshot += took;
    if (map->holds_changes())
      holding_since_.try_emplace(group.id, batch.began);
    else
      holding_since_.erase(group.id);
  }
  group.batch.reset();
  if (group.next_unapplied >= group.seated_entries) group.seat_of_entries.release();
  if (group.next_unapplied == group.unapplied.size()) group.forget_unapplied();
  if (group.migrating != nullptr)
    if (const auto failure = group.migrating->failure()) return stop(*failure);
  if (last != LogIndex()) group.raft->applied(last);
}

/// It runs as a batch does, so that it can give way.
void Host::begin_checkpoint(Group& group) {
  group.wants_checkpoint = true;
  if (group.applier.size() == 0) group.applier.spawn(keep_applying(group));
}

/// Held changes take memory that other groups need, and deletions among them free no disk.
void Host::checkpoint_old_changes() {
  if (!applies_) return;
  for (auto holder = holding_since_.begin(); holder != holding_since_.end();) {
    Group* group = find(holder->first);
    if (group == nullptr || !group->machine.stored_map()->holds_changes()) {
      holder = holding_since_.erase(holder);
      continue;
    }
    const ChargedTo charged(executor_.meter(), group->account);
    if (clock_.now() - holder->second >= checkpoint_after) begin_checkpoint(*group);
    ++holder;
  }
}

/// For a machine that ends or gets another state: what it has in memory may be half changed afterwards.
void Host::interrupt(Group& group) {
  if (group.batch) {
    group.machine.stored_map()->set_half_applied(false);
    group.batch->fiber->stop();
  }
  if (group.seat && group.seat->reader != nullptr) group.seat->reader->stop();
  group.applier.cancel();
  group.batch.reset();
  group.wants_checkpoint = false;
  group.forget_unapplied();
}

void Host::stop_applying() {
  applies_ = false;
  for (const auto& [id, group] : groups_) interrupt(*group);
}

Task<Semaphore::Permit> Host::Group::Seat::take() {
  // They are woken, and have not run yet.
  while (waiting > 0 && is_free()) co_await yield_now();
  struct Leave {
    ~Leave() { --count; }
    size_t& count;
  } const leave{++waiting};
  co_return co_await free.acquire();
}

Task<void> Host::between_entries(ShardId id) {
  // The group may end and begin anew meanwhile.
  for (const Group* group = find(id); group != nullptr && group->seat && !group->seat->is_free(); group = find(id)) {
    const std::shared_ptr<Group::Seat> seat = group->seat;
    (void)co_await seat->take();
  }
}

Task<Status> Host::read(ShardId id, std::move_only_function<void()> reader) {
  const Group* group = find(id);
  if (group == nullptr) co_return fail(ErrorCode::unavailable, "group {} does not run here", id);
  const std::shared_ptr<Group::Seat> seat = group->seat;
  Semaphore::Permit permit;
  if (seat) permit = co_await seat->take();
  const Instant began = clock_.now();
  if (!seat) {
    reader();
    add_work(id, clock_.now() - began);
    co_return Status();
  }
  Fiber fiber(executor_, std::move(reader));
  if (seat->has_ended || !applies_) fiber.stop();
  if (!fiber.resume()) {
    seat->reader = &fiber;
    struct Leave {
      ~Leave() { seat.reader = nullptr; }
      Group::Seat& seat;
    } const leave{*seat};
    co_await fiber.finish();
  }
  if (fiber.was_stopped()) co_return fail(ErrorCode::unavailable, "the replica of group {} has ended here", id);
  add_work(id, clock_.now() - began - fiber.suspended_time());
  co_return Status();
}

void Host::add_work(ShardId id, Duration time) {
  if (Group* group = find(id)) group->work_s.add(clock_.now(), std::chrono::duration<double>(time).count());
}

}  // namespace asterism::raft
