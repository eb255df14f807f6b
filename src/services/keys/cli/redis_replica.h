// The replica's side of Redis's replication: it fetches a snapshot, and then the stream of later writes.
#pragma once

#include <deque>

#include "engine/runtime/task_group.h"
#include "services/keys/cli/redis_connection.h"
#include "services/keys/cli/spool.h"

namespace asterism {

/// Whenever the core runs, the stream is received into a temporary file, so Redis need not buffer it while the caller
/// is busy. Offsets are those of Redis: they count the stream's bytes. The core must outlive it.
class RedisReplica {
 public:
  /// For how long a lost link is tried again.
  static constexpr Duration relink_limit = 60s;
  /// Gets the bytes of the snapshot so far, and its size, which is 0 if Redis does not tell it.
  using Progress = std::function<void(uint64_t received, uint64_t size)>;

  RedisReplica(RealCore& core, const ServerUrl& url);

  /// Once. Without `follows`, nothing else may be called. Errors: those of RedisConnection and Spool; unsupported.
  Task<Result<Spool>> fetch_snapshot(bool follows, Progress progress);

  /// The next bytes of the stream; none while all that has arrived is taken. Errors: why no more will arrive.
  Result<Bytes> take(uint64_t bytes_max);
  /// Redis is told that the stream has taken effect up to here.
  void note_applied(uint64_t offset);
  /// Asks Redis how far its stream goes now. Errors: those of RedisConnection; not_found, if Redis has restarted.
  Task<Result<uint64_t>> source_offset();

  const std::string& replication_id() const { return replication_id_; }
  uint64_t snapshot_offset() const { return snapshot_offset_; }
  uint64_t received_offset() const { return received_offset_; }
  /// Since the oldest write that is not applied has arrived, or since the link was lost.
  Duration lag() const;
  bool is_linked() const { return !lost_at_; }

 private:
  struct Arrival {
    uint64_t offset = 0;  // of its end
    Instant at;
  };

  Task<Status> check_source();
  Task<Status> open_link(bool follows);
  Task<Result<std::string>> request_snapshot(bool follows);
  Task<Result<Bytes>> receive_sized(uint64_t size, Spool& snapshot, const Progress& progress);
  Task<Result<Bytes>> receive_marked(Bytes mark, Spool& snapshot, const Progress& progress);
  Status keep(Bytes bytes);
  Task<void> keep_receiving();
  Task<Status> receive_stream();
  Task<void> keep_acknowledging();
  Task<Status> relink();
  Task<Status> resume();

  RealCore& core_;
  RedisConnection link_, control_;
  std::optional<Spool> stream_;
  std::string replication_id_;
  uint64_t snapshot_offset_ = 0, received_offset_ = 0;
  uint64_t applied_offset_ = 0;   // 0 while the snapshot is not applied
  std::deque<Arrival> arrivals_;  // of what is not applied
  std::optional<Instant> lost_at_;
  Status receiving_;  // its error is final
  TaskGroup tasks_;
};

}  // namespace asterism
