// Follows the log of one database for the views of a flow (docs/internals/database-logs.md).
#pragma once

#include <list>

#include "engine/base/retry.h"
#include "services/streams/leader/comparison.h"
#include "services/streams/leader/shard_logs.h"

namespace asterism::streams {

/// The follower offers the log's transactions and the pages of comparisons in turn, and reads a batch only when steps
/// have consumed the previous one. So a page includes all changes that its readers have applied.
class LogFollower final : public Follower {
 public:
  LogFollower(Flows& flows, uint32_t flow, ChangeLogs& logs, std::string database, std::function<void()> wake);

  /// Sets the inputs to serve, which are all that read the database. Call it before each step.
  void serve(std::vector<FollowedInput> inputs, const AllProgress& progress);

  const FollowedInput* find(StoreId store, size_t input) const override;
  bool awaits_pass(StoreId view) const override;
  void want_pass(const proto::Request::Report::Pass& pass) override;
  std::string problem(StoreId view) const override;

 private:
  /// The readers that share an owner and a source.
  struct Table {
    std::list<LogReader> readers;
    std::vector<std::string> columns;
    std::unique_ptr<LoggedTable> opened;  // null if the table could not be opened
    bool is_outdated = true;
    Instant opened_at{0}, paused_until{0};
    std::optional<Comparison> comparison;
    std::string problem;  // the error of the latest read of the table's rows, if any
  };
  struct Mark {
    LogPositions positions{};
    int64_t time_us = 0;
    Instant set_at{0};
  };

  Task<void> run();
  Task<Status> follow();
  Task<Status> take_round(ShardLogs& log);
  Task<void> wait_for_work(const ShardLogs& log);
  void adopt_inputs();
  std::vector<LogReader*> all_readers();
  Task<Status> open_tables(const ShardLogs& log);
  Task<Status> open_table(const ShardLogs& log, Table& table);
  Task<Status> set_mark(ShardLogs& log);
  Task<Status> read_transactions(ShardLogs& log);
  bool detach_where_keys_lack(std::span<Table* const> tables, const std::vector<LoggedTransaction>& transactions);
  void begin_shards(ShardLogs& log);
  void note_position(ShardLogs& log);
  Task<void> store(std::vector<LoggedTransaction> transactions = {});
  Task<void> store_if_due();
  Task<void> read_rows(Table& table);
  Task<Status> read_expired(Table& table, LogReader& reader);
  Task<Status> compare_page(Table& table);
  bool has_rows_to_read(const Table& table) const;
  Instant now() const { return flows_.context.executor.now(); }

  ChangeLogs& logs_;
  const std::string database_;
  std::vector<FollowedInput> inputs_;  // as of the latest serve()
  bool has_other_inputs_ = false;      // inputs_ has changed since tables_ was built
  std::map<std::pair<std::string, Bytes>, Table> tables_;
  std::map<std::pair<StoreId, size_t>, std::pair<LogReader*, const Table*>> readers_;
  uint64_t passed_ = 0, stored_passed_ = 0;  // see ShardLogs::bytes_passed()
  LogMarks marks_;
  std::optional<Mark> pending_mark_, reached_mark_;
  bool is_behind_ = false;                          // the latest mark took long to reach
  bool has_clocks_ = false, is_clock_due_ = false;  // whether a view of the flow uses now(), and has rows due by it
  bool has_unstored_time_ = false;
  Instant stored_at_{0};
  std::optional<Instant> busy_since_;
  std::string problem_;
  Backoff pauses_{20ms, 1s};
  TaskGroup tasks_;
};

}  // namespace asterism::streams
