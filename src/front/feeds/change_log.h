// The commits of a database in their order, as another service reads them (docs/internals/database-logs.md).
//
// A database has a log for each shard, and most have one shard. Positions rise with the commits of a log, and lie
// between its transactions. Errors of all calls: as in feeds.h.
#pragma once

#include <span>

#include "front/feeds/feeds.h"

namespace asterism {

struct LoggedRow {
  /// The row's key, as in FeedRow::key. Empty if the log does not contain the key.
  Bytes key{};
  /// As FeedRow::values.
  std::vector<std::optional<std::string>> values{};
  /// The indexes of the values that the log leaves out. In a new row these are large values that have not changed.
  std::vector<size_t> omitted{};
};

struct LoggedChange {
  enum class Kind : uint8_t { insert, update, remove, truncate, truncate_partition };
  Kind kind = Kind::insert;
  size_t table = 0;     // the table's index in the argument of ChangeLog::read()
  uint64_t number = 0;  // counts the changes of all tables in the transaction, from 1 on
  /// An update has `before` only where its key has changed, or where the table logs whole old rows.
  std::optional<LoggedRow> before{}, after{};
  /// The row is too large for the log, so some values are missing.
  bool is_cut = false;
  /// The indexes of missing values that may belong to a renamed column: the logged row has columns that the table no
  /// longer has.
  std::vector<size_t> doubtful{};
};

/// A transaction, or the next part of a large one.
struct LoggedTransaction {
  uint64_t begins_after = 0;  // no other commit lies between this position and `position`
  uint64_t position = 0;      // the commit's position; 0 if not known yet
  int64_t time_us = 0;        // the commit's time; 0 if not known yet
  bool has_ended = false;
  size_t shard = 0, shards = 1;  // the shard whose log has the transaction, and the number of shards
  std::vector<LoggedChange> changes{};
};

/// FeedShape::obstacle ends with this text if the log lacks a table's changes.
inline constexpr std::string_view unlogged_obstacle = "is no logged table";

/// A table as it was when it was opened, with the columns that its user may read.
class LoggedTable {
 public:
  /// Use::rows needs a primary key.
  enum class Use : uint8_t { rows, changes };

  virtual ~LoggedTable() = default;
  /// Reads of these rows see all transactions that ChangeLog::read() has returned. They fail rather than await a lock.
  virtual FeedSource& rows() = 0;
  /// If the version has changed, rows may have changed without an entry in the log.
  virtual const std::string& version() const = 0;
  /// Describes how the rows are distributed over the shards; empty with one shard. If the placement has changed, rows
  /// have moved, which the logs show as changes.
  virtual std::string placement() const = 0;
  /// Whether the log formats all values as rows() does.
  virtual bool is_spelled_alike() const = 0;
  /// Returns hashes of the names that the table's partitions have in the log, ascending. The hashes may be stored.
  virtual std::vector<uint64_t> partitions() const = 0;

  /// For Use::changes: hashes that partitions() returned earlier, ascending. ChangeLog::read() returns the changes
  /// logged under such a name if no table has the name now.
  std::vector<uint64_t> former_partitions;
  /// For Use::changes: the unread log may contain DDL on the table, and so changes under another name.
  bool was_altered = false;
};

/// The log of one shard, without the changes by which a split moves rows. One call at a time. After an error the object
/// is unusable; wrong_epoch means that the database has gained a shard.
class ChangeLog {
 public:
  /// A change that read() has left out, but that may belong to a table of Use::changes or to one of its partitions.
  struct Doubt {
    size_t table = 0;
    std::string partition{};
    uint64_t position = 0;  // the commit's position; UINT64_MAX if not known yet
  };
  struct Page {
    /// The indexes of the tables that must be opened again. If there are any, the page has nothing else.
    std::vector<size_t> outdated{};
    /// All transactions but the last one have ended.
    std::vector<LoggedTransaction> transactions{};
    uint64_t position = 0;        // the position after all transactions that have ended
    std::vector<Doubt> doubts{};  // the last doubt for each table
  };

  virtual ~ChangeLog() = default;
  /// Identifies the log: positions of another origin mean nothing here. A shard that a split has added shares the
  /// origin of an earlier shard, if its log has all its commits.
  virtual const std::string& origin() const = 0;
  /// Returns the least position that start() accepts.
  virtual uint64_t oldest() const = 0;
  /// Starts reading at `position`. Call it once. `on_news` is called whenever has_news() becomes true.
  virtual Task<Status> start(uint64_t position, std::function<void()> on_news) = 0;
  /// Whether read() yields a later position, a part of a transaction, or an error.
  virtual bool has_news() const = 0;
  /// Returns the changes that have arrived, all durable and visible. A partial transaction has its commit's position
  /// and time if it changes a table of Use::changes, or with `needs_commits`.
  virtual Task<Result<Page>> read(std::span<LoggedTable* const> tables, bool needs_commits) = 0;
  /// Returns a position after all commits so far. read() will reach it.
  virtual Task<Result<uint64_t>> mark() = 0;
};

/// The Feeds of a service with logs also derive from this class. A shard keeps one log for all its readers.
class ChangeLogs {
 public:
  struct Need {
    std::string origin;
    uint64_t position = 0;
    bool is_stalled = false;  // a stalled reader retains the log only up to half of the database's limit
  };

  /// One reader's needs, by shard. The reader needs the whole logs of further shards, unless it has no position at all.
  using ShardNeeds = std::vector<Need>;

  /// Opens each shard's log. If a shard keeps no log yet, this waits for the open transactions of its instance.
  virtual Task<Result<std::vector<std::unique_ptr<ChangeLog>>>> open_logs(std::string database) = 0;
  /// Opens a table for use with the logs opened before. Errors also: unsupported, if the table does not allow `use`.
  virtual Task<Result<std::unique_ptr<LoggedTable>>> open_table(FeedName name, std::vector<std::string> columns,
                                                                LoggedTable::Use use) = 0;
  /// Discards the log before the readers' least position, or all of it so far if there are no readers. Does nothing if
  /// a need that is not stalled cannot be met, since its reader is about to choose another position.
  virtual Task<Status> release(std::string database, std::vector<ShardNeeds> readers) = 0;
  /// The databases that keep a log.
  virtual Task<Result<std::vector<std::string>>> kept_logs() = 0;
  /// Does nothing while the log is being read.
  virtual Task<Status> drop_log(std::string database) = 0;

 protected:
  ~ChangeLogs() = default;
};

}  // namespace asterism
