// The logs of all shards of a database, read as one (docs/internals/database-logs.md#shards).
#pragma once

#include "services/streams/leader/log_readers.h"

namespace asterism::streams {

/// The methods correspond to those of ChangeLog.
class ShardLogs {
 public:
  explicit ShardLogs(std::vector<std::unique_ptr<ChangeLog>> logs);

  LogReader::History history(uint32_t shunned_nodes) const;
  /// Returns the position at which each shard's log must start for these readers. Ignores readers that take no changes.
  LogPositions needed_by(std::span<LogReader* const> readers) const;
  Task<Status> start(LogPositions positions, std::function<void()> on_news);

  /// Limits further reads to the shards that all these readers have begun.
  void hold_back_for(std::span<LogReader* const> readers);
  size_t readable() const { return readable_; }
  bool holds_back() const { return readable_ < logs_.size(); }

  bool has_news() const;
  /// Reads several shards, so a page with outdated tables may have transactions too. Page::position is not set. The
  /// parts of a transaction are never interleaved with another transaction.
  Task<Result<ChangeLog::Page>> read(std::span<LoggedTable* const> tables, bool needs_commits);
  bool is_in_transaction() const { return is_in_transaction_; }
  /// Each shard's position after all transactions that read() has returned completely.
  const LogPositions& positions() const { return positions_; }
  /// Returns the sum of positions().
  uint64_t bytes_passed() const;

  Task<Result<LogPositions>> mark();
  /// Whether all readable shards have reached the mark.
  bool has_reached(const LogPositions& mark) const;

 private:
  const std::vector<std::unique_ptr<ChangeLog>> logs_;
  LogPositions positions_;
  size_t readable_;
  size_t turn_ = 0;  // the shard that is read first
  bool is_in_transaction_ = false;
};

/// Whether any shard's position is greater in `left` than in `right`. Ignores shards that only one argument has.
bool is_ahead_of(const LogPositions& left, const LogPositions& right);

}  // namespace asterism::streams
