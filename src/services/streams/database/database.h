// What a session needs of the cluster: the relations, their rows, and changes of both.
#pragma once

#include <functional>

#include "engine/runtime/task.h"
#include "front/access/access.h"
#include "services/streams/catalog/draft.h"
#include "services/streams/flow/limits.h"
#include "services/streams/sql/statement.h"

namespace asterism::streams {

namespace iceberg {
class TableWrite;
}

/// By Relation::name.
using Relations = std::map<std::string, std::shared_ptr<const Relation>, std::less<>>;

/// The states of flows that a transaction has read.
struct HeldSnapshots;

/// Of the scans that a session's statements have begun on other nodes.
struct SplitProgress {
  uint64_t done = 0, all = 0;
};

/// On whose behalf a call is made. It must outlive the call, and the readers that it returns.
struct Requester {
  std::optional<Principal> role;  // none without logins: it may do everything
  /// Gets a NOTICE (sqlstate::notice), or a WARNING (any other state).
  std::function<void(const SqlError&)> notify;
  /// With it, calls see the draft's relations, and change relations only there.
  std::shared_ptr<Draft> draft{};
  /// With it, read() finds each flow as it did the first time.
  std::shared_ptr<HeldSnapshots> snapshots{};
  /// While it lives, a new reader keeps it, and adds lines for EXPLAIN ANALYZE when it is destroyed.
  std::weak_ptr<std::vector<std::string>> notes{};
  std::shared_ptr<SplitProgress> progress{};  // may be null
};
/// For the calls of other services.
inline std::string user_of(const Requester& requester) { return requester.role ? requester.role->role() : ""; }

/// Destroying it ends the reading. One call at a time.
class RowReader {
 public:
  struct Page {
    Changes rows;  // may be empty; weights are positive
    bool is_last = false;
  };
  virtual ~RowReader() = default;
  virtual Task<SqlResult<Page>> next() = 0;

  int64_t relation_rows = 0;  // of the whole table or view, where that is known
  /// Set if there are many rows, and their nodes can run an Input::at_files. It returns the reader of what that plan
  /// yields, which replaces this one before its first call.
  std::function<std::unique_ptr<RowReader>(std::shared_ptr<const Plan>)> divided;
};
using RowReaders = std::vector<std::unique_ptr<RowReader>>;

/// Yields a relation's rows, and then the changes of each later step, for ever. Destroying it ends the feed.
class ChangeFeed {
 public:
  struct Page {
    uint64_t step = 0;
    Changes changes;  // empty after some seconds without a change
  };
  virtual ~ChangeFeed() = default;
  /// Errors: serialization_failure where changes were missed, because the flow's leader changed or the reader is slow.
  virtual Task<SqlResult<Page>> next() = 0;
};

/// Both are row lists (flow/row_list.h), whose values have their columns' types.
struct TableChanges {
  std::shared_ptr<const Relation> table;
  Bytes changes{};  // consolidated, removals first
  /// Rows of which the table must still have so many copies: those that were removed and added again.
  Bytes expected{};
};

struct RelationStatus {
  std::shared_ptr<const Relation> relation;  // a table or a materialized view
  /// "filling", "running", "failed"; "waiting" while a source or sink cannot be reached; "unknown" without a leader.
  std::string state;
  std::string problem{};
  uint32_t flow = 0;
  std::string node{};  // that leads the flow
  uint64_t rows = 0, errors = 0, late_rows = 0;
  uint64_t records = 0;                // read from topics and files
  uint64_t lag = 0;                    // offsets of its topics that it has not read
  uint64_t unsent_records = 0;         // for its sink
  uint64_t disk_bytes = 0;             // of one replica, without the latest changes
  std::optional<int64_t> watermark{};  // the least of those of its topics
  std::string held_by{};               // the partition for which that waits
};

/// Every call may be destroyed where it waits; a change may then still take effect. Calls check the permissions that
/// they need, except where they say otherwise. undefined_table means that this node's relations were out of date, and
/// that nothing was done: sync() and bind the statement again. Used by one core.
class Database {
 public:
  /// As this node knows it.
  virtual std::shared_ptr<const Schema> schema(const Requester& requester) const = 0;
  /// Likewise the relations that need no declaration: CQL tables as "keyspace.table", and the lists of what the cluster
  /// holds.
  virtual std::shared_ptr<const Relations> known_relations() = 0;
  /// Afterwards schema() has all that was changed before the call.
  virtual Task<SqlStatus> sync() = 0;
  /// Errors: insufficient_privilege.
  virtual SqlStatus check(const Requester& requester, Permission permission, const Relation& relation) const = 0;

  /// A reader for each input, none of a system relation. Tables and views that depend on one another are read at one
  /// step, which has every write that was acknowledged before. It waits while a view is being filled. The caller checks
  /// the permissions, by Query::uses. A reader that is not used for a minute may fail. The rows of a table have their
  /// stored_width(), here and in follow() and write().
  virtual Task<SqlResult<RowReaders>> read(const Requester& requester, std::vector<Input> inputs) = 0;
  virtual Task<SqlResult<std::unique_ptr<ChangeFeed>>> follow(const Requester& requester,
                                                              std::shared_ptr<const Relation> relation) = 0;
  /// Changes the tables and their views at once, durably. The caller checks NOT NULL. Errors: serialization_failure (a
  /// removed or expected row is gone), unique_violation, program_limit_exceeded, query_canceled (the commit has not
  /// begun at `start_by`): nothing was done; statement_completion_unknown. The rows of a topic's table are produced
  /// afterwards, in their order.
  virtual Task<SqlStatus> write(const Requester& requester, std::vector<TableChanges> tables, Instant start_by) = 0;

  /// Writes a Parquet file with the requester's permissions. `rows` yields row lists, and an empty one at their end.
  virtual Task<SqlStatus> write_parquet(const Requester& requester, std::string path, Columns columns,
                                        std::function<Task<SqlResult<Bytes>>()> rows) = 0;
  /// For changes of an Iceberg table, which write() does not take. Call it before the rows to remove are read.
  virtual Task<SqlResult<std::shared_ptr<iceberg::TableWrite>>> begin_iceberg_write(
      const Requester& requester, std::shared_ptr<const Relation> table) = 0;

  /// For a materialized view it completes when that is filled.
  virtual Task<SqlStatus> create(const Requester& requester, statement::Create create) = 0;
  virtual Task<SqlStatus> create_schema(const Requester& requester, statement::CreateSchema create) = 0;
  virtual Task<SqlStatus> drop(const Requester& requester, statement::Drop drop) = 0;
  virtual Task<SqlStatus> alter(const Requester& requester, statement::Alter alter) = 0;
  /// Completes when the view has read all that its sources hold now.
  virtual Task<SqlStatus> refresh(const Requester& requester, statement::Refresh refresh) = 0;

  /// For Requester::draft. Its relations are dropped when it is destroyed without a commit.
  virtual std::shared_ptr<Draft> begin_draft() = 0;
  /// Errors of both: those of Draft::over().
  virtual Task<SqlStatus> check_draft(const Requester& requester) = 0;
  virtual Task<SqlStatus> commit_draft(const Requester& requester) = 0;
  /// For Requester::snapshots.
  virtual std::shared_ptr<HeldSnapshots> hold_snapshots() = 0;

  /// Of the relations that the requester may read, by name.
  virtual Task<SqlResult<std::vector<RelationStatus>>> statuses(const Requester& requester) = 0;

 protected:
  ~Database() = default;
};

}  // namespace asterism::streams
