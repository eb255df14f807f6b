// The primary's watch over the disks that its instance needs. It refuses writes before one is full, and frees space.
// See docs/internals/database-disks.md.
#pragma once

#include "services/databases/server/wal_receiver.h"
#include "services/databases/state/disk_space.h"

namespace asterism::databases {

class DiskGuard {
 public:
  /// `sessions`: the number of the server's sessions.
  DiskGuard(Postmaster& server, WalReceiver& wal, const uint32_t& sessions)
      : server_(server), wal_(wal), sessions_(sessions) {}

  /// Starts the guard's tasks, which end with the server.
  void start();

  bool is_refusing() const { return is_refusing_; }
  /// Returns the reason for the latest refusal of writes.
  const std::string& reason() const { return reason_; }

  /// Whether readers are slowed, because the first read of a page writes WAL. On a pressed disk long answers wait for
  /// the group, and during a refusal also until a checkpoint has removed that WAL.
  bool paces_readers() const { return deciding_.is(Fullness::pressed); }
  Task<void> pace_reader(size_t answer_bytes);

  /// Returns the space that a base backup may take from now on. Readers that need the reserve have priority.
  uint64_t base_room_bytes() const { return holds_readers() ? 0 : room_for_base(deciding_, is_refusing_, is_freeing_); }
  /// Returns the size of all databases, as last measured.
  uint64_t data_bytes() const { return data_bytes_; }
  /// Whether a base backup should be stored in order to free space.
  bool wants_base() const;
  /// Errors: no_space if a base backup is unlikely to fit.
  Task<Status> check_room_for_base();
  Error lack_of_base_room() const;

 private:
  Task<Status> watch_own_disk();
  Task<Status> watch_other_disks();
  uint64_t stored_bytes() const { return wal_.flushed() + wal_.committed() + wal_.instance.upload().bytes(); }
  uint64_t backlog_bytes() const { return wal_.flushed() - std::min(wal_.flushed(), wal_.committed()); }
  bool holds_readers() const;
  void decide();
  Task<Status> stop_growth();
  Task<Status> keep_freeing();
  Task<Status> await_need_to_free();
  Task<Status> free_some();
  Task<Status> measure_data();

  Postmaster& server_;
  WalReceiver& wal_;
  const uint32_t& sessions_;
  DiskSpace own_, deciding_;  // both count the WAL backlog as already written
  std::map<NodeId, DiskSpace> others_;
  bool is_refusing_ = false;
  bool is_freeing_ = false;  // from a refusal on, until there is room or nothing is left to free
  std::string reason_;

  /// The latest cancellation of statements during a refusal.
  struct Cancelled {
    std::unique_ptr<Link> link{};
    uint64_t wal_end = 0;
    uint64_t free_bytes = UINT64_MAX;  // the most free space since the cancellation
    std::string statements{};          // the cancelled statements, which should have ended
    uint64_t tolerated_end = 0;        // how far the WAL may grow while they keep running
  } cancelled_;
  uint64_t stepped_at_ = 0;    // the WAL's end at the latest step of freeing space
  uint64_t checkpointed_ = 0;  // pg_wal has little before this position
  uint64_t data_bytes_ = 0;    // size of the databases when the WAL ended at `measured_at_`
  uint64_t measured_at_ = 0;
  uint64_t unseen_answer_bytes_ = 0;  // bytes answered since the WAL sender was last woken
};

}  // namespace asterism::databases
