// How groups start and end on a host: from the write-ahead log, from their own files, or with nothing.
#include "engine/base/assert.h"
#include "engine/group/defects.h"
#include "engine/raft/host_group.h"

namespace asterism::raft {

/// The last base of a group that has ended here: that of one which is lost, and has no members yet.
static Bytes encode_end() {
  GroupLog ended{Configuration()};
  ended.begin_recovering();
  return std::move(ended.encode_base().payloads.front());
}

static bool has_ended(const GroupLog& log) {
  return log.whole() && log.hard_state().recovering && !log.last_index() &&
         log.configurations().latest().configuration.voters.empty();
}

Status Host::add_group(ShardId id, Configuration first, StateMachine& machine, Past past) {
  ASSERT(wal_ != nullptr && !groups_.contains(id) && !starting_.contains(id));
  auto group = std::make_shared<Group>(id, machine, executor_);
  auto replayed = replayed_.extract(id);
  const bool lacks_first = !replayed.empty() && !has_ended(*replayed.mapped()) && !replayed.mapped()->whole();
  if (lacks_first && machine.is_essential())
    return fail(ErrorCode::corrupt, "the log has records of group {} but not its first", id);
  if (lacks_first) log_.error("the log has records of group {} but not its first; it begins anew here", id);
  if (lacks_first || (!replayed.empty() && has_ended(*replayed.mapped()))) {
    replayed = {};
    past = past == Past::only_replica || past == Past::behind_damage ? Past::behind_damage : Past::lost;
  }
  group->log = replayed.empty() ? std::make_unique<GroupLog>(std::move(first)) : std::move(replayed.mapped());
  GroupLog& log = *group->log;
  bool lost = false;
  if (StoredMap* map = machine.stored_map()) {
    const bool begins_empty = replayed.empty() || group->rebuilds_map();
    lost =
        !begins_empty && !map->begin(log.snapshot_data() ? *log.snapshot_data() : Bytes(), log.snapshot_meta().index);
    if (lost) {
      log_.error("the state of group {} is lost here; it comes from other replicas, if there are any", id);
      log = GroupLog(log.configurations().latest().configuration);
    }
    if (begins_empty || lost) map->begin();
    if (group->has_blob()) TRY_STATUS(group->import_blob(*log.snapshot_data(), log.snapshot_meta().index));
    map->forget_previous();
    TRY_STATUS(machine.restore({}));
  } else if (log.snapshot_data()) {
    TRY_STATUS(machine.restore(*log.snapshot_data()));
  }
  KeptLog* kept = machine.kept_log();
  if (kept != nullptr) watch_kept_log(group, *kept);
  if (log.referenced() > log.snapshot_meta().index) {
    if (kept == nullptr)
      return fail(ErrorCode::corrupt, "records of group {} refer to a log that it does not keep", id);
    start_when_read(group, *kept);
    return {};
  }
  if (!replayed.empty() && !lost) {
    start_group(group);
    return {};
  }
  const bool log_lost = options_.recovering && (past == Past::unknown || past == Past::only_replica);
  const bool skips_damage = past == Past::behind_damage;
  if (lost || log_lost || past == Past::lost || skips_damage) log.begin_recovering();
  if (kept == nullptr || !log.hard_state().recovering || options_.defects.has(defect::erase_unlogged_files))
    start_anew(group);
  else if (past == Past::only_replica || skips_damage)
    start_from_files(group, *kept, skips_damage);
  else
    start_beside_files(group, *kept);
  return {};
}

void Host::start_anew(const GroupPtr& group) {
  start_group(group);
  // A first record before anything is promised: a restart must know the first configuration.
  write_base(*group);
}

/// Every entry of an only replica is committed, or would be.
void Host::start_from_files(const GroupPtr& group, KeptLog& kept, bool skips_damage) {
  starting_[group->id] = group;
  const auto apply = [weak = std::weak_ptr(group)](const Entry& entry) {
    const GroupPtr there = weak.lock();
    if (there != nullptr && entry.kind == EntryKind::normal) (void)there->machine.apply(entry);
  };
  kept.adopt_files(skips_damage, apply, [this, &kept, weak = std::weak_ptr(group)](Result<LogIndex> last) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    if (!last && last.error().code == ErrorCode::corrupt) return start_beside_files(there, kept);
    if (!last) return stop(last.error());
    if (last->value > 0) {
      log_.warning("group {} goes on from its files, which end with entry {}", there->id, *last);
      there->log->begin_after(*last, kept.term(*last).value(), make_payload(there->machine.snapshot()));
    }
    start_anew(there);
  });
}

/// The end of the files may never have been committed, and no record says how far they were.
void Host::start_beside_files(const GroupPtr& group, KeptLog& kept) {
  starting_[group->id] = group;
  kept.set_files_aside([this, weak = std::weak_ptr(group)](Result<std::string> folder) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    if (!folder) return stop(folder.error());
    if (!folder->empty()) log_.warning("group {} begins anew; its files are kept in {}", there->id, *folder);
    start_anew(there);
  });
}

void Host::watch_kept_log(const GroupPtr& group, KeptLog& kept) {
  group->log->keep(kept);
  kept.begin(group->log->snapshot_meta().index);
  kept.on_failure([this, weak = std::weak_ptr(group)](const Error& error) {
    // The files of a group that has ended here say nothing of one that has begun in its place.
    if (const GroupPtr there = weak.lock()) kept_log_failed(there->id, error);
  });
  kept.on_readable([this, weak = std::weak_ptr(group)] {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    there->raft->log_readable();
    touch(*there);
  });
  kept.on_cut_waits([this, weak = std::weak_ptr(group)] {
    const GroupPtr there = weak.lock();
    if (there != nullptr && there->raft && !stopped()) take_snapshot(*there);
  });
  kept.on_damage([this, &kept, weak = std::weak_ptr(group)] {
    const GroupPtr there = weak.lock();
    if (there == nullptr || !there->raft || stopped()) return;
    if (kept.damage()) {
      log_.error("the files of group {} are damaged: {}", there->id, kept.damage()->message);
      damaged_.insert(there->id);
    } else {
      damaged_.erase(there->id);
    }
    update_reluctance(*there);
  });
}

void Host::kept_log_failed(ShardId id, const Error& error) {
  if (error.code != ErrorCode::corrupt) return stop(error);
  log_.error("the files of group {} are damaged: {}", id, error.message);
  end_as_damaged(id, error);
}

void Host::end_as_damaged(ShardId id, const Error& error) {
  const auto starting = starting_.find(id);
  const Group* group = starting != starting_.end() ? starting->second.get() : find(id);
  if (group->machine.is_essential())
    return stop({ErrorCode::internal, error.message + ". To give this node's data up, stop it, move its data/ and "
                                                      "node.served away, and start it"});
  if (KeptLog* kept = group->machine.kept_log()) kept->note_damage(error);
  end_group(id);
  if (on_damage_) on_damage_(id);
}

void Host::start_when_read(const GroupPtr& group, KeptLog& kept) {
  starting_[group->id] = group;
  kept.read_referenced(group->log->referenced(), [this, weak = std::weak_ptr(group)](Result<std::vector<Entry>> read) {
    const GroupPtr there = weak.lock();
    if (there == nullptr || stopped()) return;
    const Status taken = read ? there->log->take_payloads(std::move(*read)) : Status(fail(read.error()));
    if (!taken) return kept_log_failed(there->id, taken.error());
    start_group(there);
  });
}

void Host::start_group(const GroupPtr& group) {
  starting_.erase(group->id);
  GroupLog& log = *group->log;
  if (KeptLog* kept = group->machine.kept_log()) {
    const LogIndex before = log.snapshot_meta().index;
    const LogIndex stored = options_.defects.has(defect::rewrite_referenced) ? before : log.referenced();
    if (stored > before) kept->adopt(log.entries(before + 1, stored, UINT64_MAX));
    kept->append(log.entries(stored + 1, log.last_index(), UINT64_MAX));
  }
  Config config;
  config.id = options_.self;
  config.group = group->id;
  config.seed = random_.next() | 1;
  config.election_ticks = options_.election_ticks;
  config.heartbeat_ticks = options_.heartbeat_ticks;
  config.pace = options_.first_pace;
  config.quiesce_after_ticks = options_.quiesce_after_ticks;
  config.followers_may_lag = group->machine.followers_may_lag();
  config.are_far_neighbours = &are_far_neighbours_;
  config.recovering = log.hard_state().recovering;
  config.incarnation = static_cast<uint64_t>(std::max<int64_t>(clock_.wall_now().us, 1));
  group->raft.emplace(config, Restored{log.hard_state(), log.configurations(), log.snapshot_meta().index}, log);
  group->raft->set_pace(pace_);
  update_reluctance(*group);
  groups_[group->id] = group;
  if (group->campaigns) campaign(group->id);
}

void Host::end_group(ShardId id) {
  damaged_.erase(id);
  leaders_while_stopped_.erase(id);
  starting_.erase(id);
  auto found = groups_.find(id);
  if (found == groups_.end()) return;
  interrupt(*found->second);
  if (found->second->seat) found->second->seat->has_ended = true;
  fail_waiters(*found->second, ErrorCode::closed, "the group ended here");
  found->second->unwritten.clear();
  awake_.erase(id);
  groups_.erase(found);
}

void Host::remove_group(ShardId id) {
  end_group(id);
  const auto replayed = replayed_.extract(id);
  if (stopped()) return;
  // Released records are replayed as long as their segment is there, and would refer to files that are gone. Without
  // this record, for which the log may have no room, the next start takes those files for damaged.
  if (replayed.empty() || !has_ended(*replayed.mapped()))
    (void)wal_->append(id, static_cast<uint8_t>(GroupRecord::base), encode_end());
  wal_->release(id, Position::last());
}

}  // namespace asterism::raft
