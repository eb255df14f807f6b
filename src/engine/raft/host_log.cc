// How a host writes its groups' entries to the write-ahead log, and takes the snapshots that let it release them.
#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/memory_allowance.h"
#include "engine/group/defects.h"
#include "engine/raft/host_group.h"

namespace asterism::raft {

constexpr Duration retry_appends_after = 2ms, tidy_every = 1s;
/// Entries are kept for members that get a copy of the group's map, up to this many bytes.
constexpr uint64_t copying_bytes_most = 32 << 20;
constexpr Duration copying_limit = 5s;  // without a request for more
/// No snapshot of a group that keeps its log is worth a sync for fewer bytes of entries.
constexpr uint64_t least_entry_bytes = 64 << 10;
/// Of the write-ahead log, before groups are asked to release the oldest.
constexpr size_t segments_kept = 2;
/// Of the bytes of a group's entries, bases repeat one in so many.
constexpr uint64_t repeated_one_in = 10;

void Host::write(Group& group, Write write) {
  Payload data;
  if (write.snapshot) {
    data = std::exchange(group.received[write.snapshot->index], nullptr);
    group.received.clear();
    interrupt(group);
    ASSERT(data != nullptr);
    if (Status restored = group.restore(*data, write.snapshot->index); !restored) return stop(restored.error());
  }
  Append next{groups_.at(group.id), std::nullopt, write.id};
  if (write.snapshot) next.base = write.snapshot->index;
  KeptLog* kept = group.machine.kept_log();
  // Until this write is durable, a restart looks in the kept log for the entries that it replaces.
  const bool replaces = !write.snapshot && !write.entries.empty() && write.entries[0].index <= group.log->last_index();
  const bool resets = write.snapshot && !options_.defects.has(defect::leave_reset_unfinished);
  if (kept != nullptr && (replaces || resets) && !options_.defects.has(defect::cut_referenced))
    next.release = kept->hold();
  if (Status done = group.log->apply(write, data); !done) return stop(done.error());
  if (kept != nullptr) {
    if (write.snapshot) kept->reset(write.snapshot->index);
    kept->append(write.entries);
    if (!write.snapshot && !replaces && is_worth_a_reference(write)) refer(group, *kept, next);
  }
  if (group.machine.stored_map() != nullptr)
    for (const Entry& entry : write.entries) {
      new_map_entry_bytes_ += entry.bytes().size();
      group.bytes_since_base += entry.cost();
    }
  ++counters_.writes;
  next.records = next.base ? group.log->encode_base(options_.record_bytes)
                           : GroupLog::encode_write(write, options_.record_bytes, group.log->referenced());
  append(group, std::move(next));
}

bool Host::is_worth_a_reference(const Write& write) const {
  uint64_t bytes = 0;
  for (const Entry& entry : write.entries) bytes += entry.bytes().size();
  return bytes >= options_.referenced_bytes_min;
}

/// The record follows the sync, so a reference without its entry is damage and never a torn write.
void Host::refer(Group& group, KeptLog& kept, Append& append) {
  group.log->refer_to_all();
  if (options_.defects.has(defect::refer_before_sync)) return;
  append.unsynced = true;
  kept.sync([this, weak = append.group](Status synced) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped() || !synced) return;
    auto& unwritten = there->unwritten;
    unwritten.front().unsynced = false;
    while (!unwritten.empty() && !unwritten.front().unsynced) {
      Append first = std::move(unwritten.front());
      unwritten.pop_front();
      append_now(std::move(first));
    }
  });
}

void Host::write_base(Group& group) {
  if (std::exchange(group.base_pending, true)) return;
  group.bytes_since_base = 0;
  append(group, {groups_.at(group.id), group.log->snapshot_meta().index, std::nullopt,
                 group.log->encode_base(options_.record_bytes)});
}

/// A base repeats the entries behind the snapshot. Where those are many, the next snapshot is due already or soon, and
/// its base may be smaller. A start without the base skips the entries that the stored map has.
bool Host::may_postpone_base(const Group& group, uint64_t repeated_bytes_max) const {
  const bool has_long_tail = group.log->entry_bytes() >= repeated_bytes_max;
  const bool has_room = wal_->segments() <= 2 * segments_kept;
  return has_long_tail && has_room && group.machine.stored_map() != nullptr && !group.has_blob();
}

void Host::record_snapshot(Group& group) {
  const uint64_t share_bytes = std::max(group.bytes_since_base / repeated_one_in, least_entry_bytes);
  if (may_postpone_base(group, std::min(share_bytes, 2 * options_.snapshot_after_bytes))) return maybe_snapshot(group);
  write_base(group);
}

void Host::append(Group& group, Append append) {
  if (append.unsynced || !group.unwritten.empty()) return group.unwritten.push_back(std::move(append));
  append_now(std::move(append));
}

void Host::append_now(Append append) {
  if (stopped()) return;
  if (backlog_.empty() && try_append(append)) return;
  backlog_.push_back(std::move(append));
  if (!retry_timer_.armed()) retry_timer_.arm(executor_.now() + retry_appends_after, [this] { retry_appends(); });
}

/// False where the log has no room now: others fill it too.
bool Host::try_append(Append& append) {
  const GroupPtr group = append.group.lock();
  if (group == nullptr) return true;
  Position last;
  for (; append.done < append.records.payloads.size(); ++append.done) {
    Bytes& payload = append.records.payloads[append.done];
    auto position = wal_->append(group->id, static_cast<uint8_t>(append.records.kind), payload);
    if (!position && position.error().code == ErrorCode::overloaded) return false;
    if (!position) {
      stop(position.error());
      return true;
    }
    Bytes().swap(payload);  // the log has copied it
    last = *position;
    if (append.done == 0) append.first = last;
  }
  append.records = {};
  wal_->when_durable(last, [this, written = std::move(append)](Status done) mutable { durable(written, done); });
  return true;
}

void Host::durable(Append& append, const Status& done) {
  const GroupPtr group = append.group.lock();
  if (group == nullptr) return;
  if (!append.write) group->base_pending = false;
  if (!done) return stop(done.error());
  if (append.release) append.release({});
  if (append.base) {
    wal_->release(group->id, append.first);
    if (KeptLog* kept = group->machine.kept_log()) kept->released(*append.base);
    if (append.write && group->machine.stored_map()) group->machine.stored_map()->forget_previous();
  }
  // A snapshot that was taken meanwhile has no base yet.
  if (!append.write && *append.base < group->log->snapshot_meta().index) record_snapshot(*group);
  if (!append.write) return;
  group->raft->persisted(*append.write);
  touch(*group);
  maybe_snapshot(*group);
}

void Host::retry_appends() {
  while (!backlog_.empty() && !stopped() && try_append(backlog_.front())) backlog_.pop_front();
  if (!backlog_.empty() && !stopped())
    retry_timer_.arm(executor_.now() + retry_appends_after, [this] { retry_appends(); });
}

void Host::maybe_snapshot(Group& group) {
  GroupLog& log = *group.log;
  const uint64_t last_size = log.snapshot_data() ? log.snapshot_data()->size() : 0;
  uint64_t most = std::max(options_.snapshot_after_bytes, last_size);
  if (group.machine.kept_log())
    most = std::max(allowed_bytes(options_.entry_bytes_most) / std::max<size_t>(awake_.size(), 2), least_entry_bytes);
  bool is_copied = false;
  for (auto& [node, copying] : group.copying) {
    if (copying.asked + copying_limit < executor_.now()) copying.copy.reset();
    is_copied |= copying.copy != nullptr;
  }
  if (is_copied) most = std::max(most, copying_bytes_most);
  const bool has_worked_long = group.work_since_snapshot >= options_.snapshot_after_work && !is_copied;
  if (log.entry_bytes() >= most || has_worked_long || group.wants_snapshot || group.has_obsolete_blob())
    take_snapshot(group);
  if (new_map_entry_bytes_ >= options_.map_entry_bytes_most / 4) limit_map_entries();
}

/// The larger groups take their snapshots together, so that one flush of their store serves them all.
void Host::limit_map_entries() {
  new_map_entry_bytes_ = 0;
  std::vector<ShardId> holders;
  uint64_t bytes = 0;
  for (const auto& [id, group] : groups_) {
    if (group->machine.stored_map() == nullptr || group->snapshot_pending) continue;
    // A follower that is being copied needs the entries behind its copy.
    if (std::ranges::any_of(group->copying, [](const auto& each) { return each.second.copy != nullptr; })) continue;
    holders.push_back(id);
    bytes += group->log->entry_bytes();
  }
  if (bytes < options_.map_entry_bytes_most) return;
  std::ranges::sort(holders);
  for (const ShardId id : holders)
    if (Group& group = *find(id); 2 * group.log->entry_bytes() >= bytes / holders.size()) take_snapshot(group);
}

/// A group at rest takes no part in the sharing of entry_bytes_most, so it keeps only what all groups could.
void Host::rest(Group& group) {
  group.awake = false;
  awake_.erase(group.id);
  if (group.has_obsolete_blob()) take_snapshot(group);
  KeptLog* kept = group.machine.kept_log();
  if (kept == nullptr || options_.defects.has(defect::rest_without_snapshot)) return;
  kept->rest();
  const uint64_t most = std::min(least_entry_bytes, options_.entry_bytes_most / groups_.size());
  if (group.log->entry_bytes() >= most) take_snapshot(group);
}

void Host::take_snapshot(Group& group) {
  SnapshotMeta meta = group.raft->describe_snapshot();
  if (group.snapshot_pending || meta.index <= group.log->snapshot_meta().index || meta.index > group.log->last_index())
    return;
  if (stopped()) return;                 // the machine may have failed within an entry
  if (group.batch || !applies_) return;  // the machine may hold half an entry
  StoredMap* map = group.machine.stored_map();
  if (map != nullptr && map->applied() < meta.index) return;  // a copy has arrived, and is about to replace the map
  const bool is_being_read = group.seat && group.seat->reader != nullptr;  // a query has given way, perhaps in a scan
  group.wants_snapshot = map != nullptr && (map->holds_much() || is_being_read);
  if (group.wants_snapshot) return begin_checkpoint(group);
  ++counters_.snapshots;
  group.raft->send_held_back();
  if (group.raft->has_output()) touch(group);
  group.work_since_snapshot = {};
  KeptLog* kept = group.machine.kept_log();
  const Payload data = make_payload(group.make_snapshot());
  if (kept == nullptr && group.is_blob(*data)) {
    group.log->compact(std::move(meta), data);
    return write_base(group);
  }
  group.snapshot_pending = true;
  Callback<void> synced = [this, weak = std::weak_ptr(groups_.at(group.id)), meta, data](Status done) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    there->snapshot_pending = false;
    if (!done) return stop(done.error());
    if (meta.index <= there->log->snapshot_meta().index) return;  // one from elsewhere came first
    if (KeptLog* log = there->machine.kept_log()) log->covered(meta.index);
    there->log->compact(meta, data);
    record_snapshot(*there);
    if (!there->awake) rest(*there);  // entries may have come during the sync
  };
  kept ? kept->sync(std::move(synced)) : map->sync(std::move(synced));
}

/// Groups that write seldom would hold old segments for ever: they write everything they have again.
size_t Host::rewrite_oldest() {
  constexpr size_t groups_at_once = 64;
  if (wal_->segments() <= segments_kept) return 0;
  // Groups that fill more segments than are kept would otherwise be rewritten without end.
  uint64_t live_bytes = 0;
  for (const auto& [id, group] : groups_)
    live_bytes += group->log->entry_bytes() + (group->log->snapshot_data() ? group->log->snapshot_data()->size() : 0);
  if (wal_->stored_bytes() <= 2 * live_bytes) return 0;
  size_t asked = 0;
  for (ShardId holder : wal_->oldest_live().holders) {
    Group* group = find(holder);
    if (group == nullptr || may_postpone_base(*group, 2 * options_.snapshot_after_bytes)) continue;
    write_base(*group);
    if (++asked == groups_at_once) break;
  }
  return asked;
}

/// Goes on when all groups are at rest: others write to the log.
void Host::tidy() {
  checkpoint_old_changes();
  const size_t rewritten = rewrite_oldest();
  if (!stopped()) tidy_timer_.arm(executor_.now() + (rewritten > 0 ? options_.tick : tidy_every), [this] { tidy(); });
}

}  // namespace asterism::raft
