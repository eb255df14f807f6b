// One share group's state of one partition, on the node that leads the partition.
#pragma once

#include "front/clients/memory_share.h"
#include "services/log/group_settings.h"
#include "services/log/partitions/partition.h"
#include "services/log/shares/share_partition.h"
#include "services/log/shares/share_store.h"

namespace asterism::log {

/// Changes take effect in memory at once. Their members may be told when store() has completed. Each `partition` is the
/// one that it was made for.
class LedShare {
 public:
  /// So many records may be pending while the node's memory for share groups is used up.
  static constexpr size_t pending_least = 16;

  /// So long a released record waits for a member that has not released it.
  static constexpr Duration handover_time = 3s;

  /// The store and the memory must outlive it.
  LedShare(ShareStore& store, MemoryShare& memory, std::string group, GroupPartition place, ShardId partition);

  bool is_prepared(const Partition& partition) const;
  /// Reads what is stored, or stores where the group begins. Errors: those of ShareStore::exchange(), not_leader,
  /// storage_failed.
  Task<Answer<void>> prepare(Partition& partition, Instant deadline);
  /// What is stored may have been reset: prepare() must look again.
  void doubt() { check_at_ = {}; }

  /// Locks records for `taking`, whose holder, `records_left` and `whole_batches` the caller sets, and adds their
  /// batches: one at least, and else no more than `max_bytes`. It may find none although more are there; then it wakes
  /// the partition's watchers. Errors, only if it has locked nothing: those of Partition::fetch().
  Task<Answer<void>> acquire(Partition& partition, const ShareSettings& settings, SharePartition::Taking& taking,
                             uint64_t max_bytes, Partition::Fetched& into);
  /// Errors: those of SharePartition::acknowledge().
  LogError acknowledge(const Partition& partition, const ShareSettings& settings, SharePartition::Holder holder,
                       std::span<const AcknowledgedRange> ranges);
  /// The holder counts as one that may take released records, from its first acquire() until this call.
  void stop_fetching(SharePartition::Holder holder) { fetchers_.erase(holder); }
  void release(SharePartition::Holder holder);
  bool is_held_by(SharePartition::Holder holder) const { return state_ && state_->is_held_by(holder); }

  /// Names the changes up to now.
  struct Ticket {
    uint64_t tenure = 0, changes = 0;
    bool operator==(const Ticket&) const = default;
  };
  Ticket ticket() const { return {tenure_, state_ ? state_->changes() : 0}; }
  /// Calls that wait share one write. Errors: not_leader; the changes may or may not be stored, and all locks are gone.
  Task<Answer<void>> store(Ticket ticket, Instant deadline);

 private:
  Instant now() const;
  Task<Answer<uint64_t>> beginning(Partition& partition, Instant deadline) const;
  Task<Answer<void>> write(const SharePartition& state, Instant deadline);
  void adopt(std::optional<SharePartition> state);
  Task<Answer<void>> offer(const Partition::Fetched& read, SharePartition::Taking& taking, uint64_t max_bytes,
                           Partition::Fetched& into);
  void tidy(const Partition& partition, const ShareSettings& settings);
  void charge();
  void wake_fetchers() const;

  ShareStore& store_;
  const Defects& defects_;
  MemoryShare::Hold held_;
  const std::string group_;
  const GroupPartition place_;
  const ShardId partition_;

  std::set<SharePartition::Holder> fetchers_;
  std::optional<SharePartition> state_;
  uint64_t tenure_ = 0;          // rises whenever `state_` is replaced
  int64_t revision_ = 0;         // that is stored, as far as this node knows
  uint64_t stored_changes_ = 0;  // of `state_`
  group::Term term_;             // of the partition, in which it was read
  Instant check_at_;
  Line calls_{false};  // to the coordinator
  Line reads_{false};  // of the log: two at once would read the same batches
};

}  // namespace asterism::log
