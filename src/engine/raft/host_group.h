// What a Host has of each group. Internal to the host's sources.
#pragma once

#include <list>

#include "engine/base/recent_rate.h"
#include "engine/group/stored_map_migration.h"
#include "engine/raft/host.h"
#include "engine/runtime/fiber.h"

namespace asterism::raft {

/// Records for the write-ahead log. `write`: what to report as persisted; none for a base of the host's own.
struct Host::Append {
  std::weak_ptr<Group> group;    // it may be removed meanwhile
  std::optional<LogIndex> base;  // of its snapshot
  std::optional<uint64_t> write;
  GroupLog::Records records{};
  bool unsynced = false;     // the records refer to entries that the kept log has not synced yet
  Callback<void> release{};  // the kept log, which waits for the records
  size_t done = 0;           // of the records
  Position first{};          // where they begin
};

struct Host::Group {
  ShardId id;
  StateMachine& machine;
  group::MigratingMachine* const migrating;  // the same machine, or null if it is of another kind
  std::unique_ptr<GroupLog> log;
  std::optional<Raft> raft;
  bool touched = false;
  bool awake = false;
  bool base_pending = false;
  bool snapshot_pending = false;  // a kept log or a stored map is synced for it
  bool wants_checkpoint = false;  // at the end of the next batch, which may have no entries
  bool wants_snapshot = false;    // after that checkpoint
  bool campaigns = false;         // as soon as it has started
  Role role = Role::follower;
  RecentRate work_s;             // on followers too, so that a new leader knows most of its load
  std::vector<Entry> unapplied;  // committed
  size_t next_unapplied = 0;
  Duration work_since_snapshot{0};
  uint64_t bytes_since_base = 0;  // of entries
  const LoopAccount account = thread_work.account;
  std::list<Append> unwritten;  // in order, behind one that is unsynced

  struct Proposal {
    Term term;
    OneShot<Committed>::Sender sender;
  };
  std::map<LogIndex, Proposal> proposals;
  std::map<uint64_t, OneShot<LogIndex>::Sender> asked;       // by read context
  std::multimap<LogIndex, OneShot<LogIndex>::Sender> reads;  // wait until this index is applied
  Bytes receiving;                                           // snapshot chunks so far
  std::map<LogIndex, Payload> received;                      // whole snapshots that wait for their Write

  /// While bulk for a member is under way by a neighbour, its other appends go there too: they must not overtake.
  struct Detour {
    NodeId by;         // none: the detour has failed, and no other begins for a while
    LogIndex last{};   // of the bulk
    LogIndex match{};  // the member's
    Instant since;     // that has risen, or the detour has failed
  };
  std::map<NodeId, Detour> detours;

  struct Copying {
    SnapshotMeta meta;
    std::unique_ptr<StoredMap::Copy> copy;  // null once it was given up
    Instant asked;
  };
  std::map<NodeId, Copying> copying;  // the stored map, to members that need it whole
  bool receiving_copy = false;        // so far all of its pieces were whole
  bool receiving_blob = false;        // the chunks that arrive are no copy

  /// Lets one batch of entries or one read at a time use a machine that gives way. Readers may outlive the group.
  struct Seat {
    bool is_free() const { return free.available() > 0; }
    /// Those who wait already come first.
    Task<Semaphore::Permit> take();

    Semaphore free{1};
    size_t waiting = 0;
    Fiber* reader = nullptr;
    bool has_ended = false;
  };
  const std::shared_ptr<Seat> seat;  // null if the machine does not give way
  /// Entries keep the seat until all are applied that waited when they got it. Otherwise reads could leave them behind.
  Semaphore::Permit seat_of_entries;
  size_t seated_entries = 0;  // of `unapplied`

  /// Entries that are committed to the stored map together.
  struct Batch {
    explicit Batch(Instant now) : began(now) {}
    const Instant began;
    Duration entries_work{0};
    LogIndex last{};
    std::optional<Fiber> fiber{};
  };
  std::optional<Batch> batch;
  TaskGroup applier;  // has a task while entries wait for a later turn

  Group(ShardId shard, StateMachine& state, Executor& executor)
      : id(shard),
        machine(state),
        migrating(dynamic_cast<group::MigratingMachine*>(&state)),
        seat(state.gives_way() ? std::make_shared<Seat>() : nullptr),
        applier(executor) {}

  bool has_unapplied() const { return next_unapplied < unapplied.size(); }
  /// Runs a slice of the batch's fiber. Says whether it has ended.
  bool resume_batch();
  void forget_unapplied() {
    unapplied = std::vector<Entry>();
    next_unapplied = 0;
    seat_of_entries.release();
  }
  void seat_entries(Semaphore::Permit permit) {
    seat_of_entries = std::move(permit);
    seated_entries = unapplied.size();
  }

  // A snapshot is a blob that holds the state, or the name of a stored map (host_migration.cc).

  bool is_blob(BytesView snapshot) const;
  bool begins_blob(BytesView first_chunk) const;
  /// Whether the latest snapshot is a blob.
  bool has_blob() const;
  /// Whether a start would rebuild the stored map from the group's log.
  bool rebuilds_map() const;
  /// Whether the name of the map should replace the blob, which takes memory.
  bool has_obsolete_blob() const;
  /// Errors: corrupt, io.
  Bytes make_snapshot() const;
  /// Replaces the machine's state. Errors: corrupt, io.
  Status restore(BytesView snapshot, LogIndex index);
  Status import_blob(BytesView blob, LogIndex index);
};

}  // namespace asterism::raft
