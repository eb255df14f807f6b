// Keeps a copy of a database up to date by PostgreSQL's logical replication, for `db import --follow` and
// `db move --follow`. The caller copies the schema between inspect() and start().
#pragma once

#include <deque>
#include <functional>

#include "engine/runtime/task.h"
#include "services/databases/changes/logical_sql.h"

namespace asterism::databases {

/// Runs SQL statements, of which at most one returns a value, and returns that value.
using RunSql = std::function<Task<Result<Bytes>>(std::string)>;

/// Removes the slots and publications of a copy from its source, as far as they exist.
Task<Status> unpublish_copy(RunSql source, std::string name);

class LogicalCopy {
 public:
  static constexpr Duration look_pause = 1s;

  struct Sides {
    std::string name;  // see logical_sql.h
    RunSql source, target;
    std::function<Task<Result<Bytes>>(logical::SubscriptionStep)> subscription;
    bool copies_roles = false;
  };
  struct Progress {
    uint64_t tables = 0, ready_tables = 0, compared_tables = 0;
    uint64_t bytes = 0;         // size of the source's tables
    uint64_t copied_bytes = 0;  // size of the target's database
    uint64_t lag_bytes = 0;
    Duration lag{0};
    /// Whether the target has failed over. All tables are compared then, because a postmaster that dies before its
    /// children lets the subscription confirm commits that the group lacks.
    bool has_failed_over = false;
  };
  /// The source's state at one time. Two moments are equal if the source took no write between them.
  struct Moment {
    std::string last_commit;
    TextRow sequences;
    uint64_t open_writers = 0;
    bool has_failed_over = false;

    bool operator==(const Moment&) const = default;
  };

  LogicalCopy(Executor& executor, Sides sides) : executor_(executor), sides_(std::move(sides)) {}

  /// Checks that the source can be followed, and changes nothing. Errors: invalid_argument, which lists all obstacles.
  Task<Status> inspect();
  /// Publishes and subscribes, and completes when all tables have had their first copy.
  Task<Status> start();
  /// Updates progress(), and restarts a subscription that has stopped. Fails if the copy can no longer become correct.
  Task<Status> look();
  /// Fails if the source has had DDL, or has a new obstacle. look() calls this every few seconds.
  Task<Status> check_source();
  /// Completes when the target has all that was committed before the call.
  Task<Status> catch_up();
  /// Catches up, and then returns the source's current Moment.
  Task<Result<Moment>> present_moment();
  /// Fails if the compared tables differ between source and copy. Call it after catch_up(), with the writers stopped.
  Task<Status> compare();
  /// Drops the subscription, and transfers what it does not replicate: sequences and materialized views. Call it after
  /// compare(). The source still needs unpublish_copy().
  Task<Status> finish();

  const Progress& progress() const { return progress_; }

 private:
  struct Slot {
    uint64_t wal_end = 0, applied = 0;
  };
  struct Sample {
    uint64_t wal_end = 0;
    Instant at;
  };

  Task<Result<Bytes>> at_source(std::string text) { return sides_.source(settings_ + text); }
  Task<Result<Bytes>> at_target(std::string text) { return sides_.target(settings_ + text); }
  Task<Status> list_relations();
  Task<Result<Slot>> read_slot();
  Task<Result<logical::SubscriptionState>> read_subscription();
  Task<Result<TextRow>> read_sequences();
  Task<Status> keep_subscribed(const logical::SubscriptionState& state, uint64_t applied);

  Executor& executor_;
  const Sides sides_;
  const std::string settings_ = logical::session_settings(sides_.name);
  std::string fingerprint_;  // of the schema that is copied
  logical::Relations relations_;
  Progress progress_;
  std::string last_commit_;
  std::string first_server_;      // the target's server when the subscription began
  std::deque<Sample> unapplied_;  // WAL ends that the target has not applied, oldest first
  Instant checked_at_ = executor_.now(), received_at_ = executor_.now();
  std::pair<uint64_t, uint64_t> reached_;  // ready tables, and the applied position once all are ready
  uint32_t failures_ = 0;                  // the subscription's failures since `reached_` last changed
};

}  // namespace asterism::databases
