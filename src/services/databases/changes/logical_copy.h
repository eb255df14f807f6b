// Keeps a copy of a database up to date by PostgreSQL's logical replication, for `db import --follow` and
// `db move --follow`. The caller copies the schema between inspect() and start().
#pragma once

#include <deque>
#include <functional>

#include "engine/runtime/task.h"
#include "services/databases/changes/logical_sql.h"

namespace asterism::databases {

/// Runs statements of which at most one gives a value, and yields that.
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
    uint64_t bytes = 0;         // of the source's tables
    uint64_t copied_bytes = 0;  // of the target's database
    uint64_t lag_bytes = 0;
    Duration lag{0};
    /// A postmaster that dies before its children lets the subscription confirm commits that the group lacks. So all
    /// tables are compared then.
    bool has_failed_over = false;
  };
  /// Two are equal if no write of the source lies between them.
  struct Moment {
    std::string last_commit;
    TextRow sequences;
    uint64_t open_writers = 0;
    bool has_failed_over = false;

    bool operator==(const Moment&) const = default;
  };

  LogicalCopy(Executor& executor, Sides sides) : executor_(executor), sides_(std::move(sides)) {}

  /// Changes nothing. Errors: invalid_argument, with all obstacles.
  Task<Status> inspect();
  /// Publishes and subscribes, and completes when all tables have had their first copy.
  Task<Status> start();
  /// Renews progress(), and restarts a subscription that has stopped. Fails if the copy cannot become right any more.
  Task<Status> look();
  /// Fails after DDL, or where a new obstacle has come up. look() does it every few seconds.
  Task<Status> check_source();
  /// Completes when the target has all that was committed before the call.
  Task<Status> catch_up();
  /// Catches up first.
  Task<Result<Moment>> present_moment();
  /// For a source without writers, after catch_up().
  Task<Status> compare();
  /// After compare(): ends the subscription, and carries what it does not. The source still needs unpublish_copy().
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
  std::string first_server_;      // of the target
  std::deque<Sample> unapplied_;  // the oldest first
  Instant checked_at_ = executor_.now(), received_at_ = executor_.now();
  std::pair<uint64_t, uint64_t> reached_;  // ready tables, and the applied position once all are ready
  uint32_t failures_ = 0;                  // of the subscription, since `reached_` has changed
};

}  // namespace asterism::databases
