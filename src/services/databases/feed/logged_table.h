// A table of one PostgreSQL server whose changes are read from the log.
#pragma once

#include "front/feeds/change_log.h"
#include "services/databases/feed/decoded_line.h"
#include "services/databases/feed/table_source.h"

namespace asterism::databases {

/// Returns SQL for a version that changes with any DDL on the objects in `oids`, an expression of the type oid[].
std::string version_sql(std::string_view oids);

/// The methods mean the same as those of LoggedTable.
class PostgresLoggedTable {
 public:
  using Use = LoggedTable::Use;

  /// Further errors: unsupported, unauthorized; wrong_epoch, if DDL changed the table during the call.
  static Task<Result<std::unique_ptr<PostgresLoggedTable>>> open(SourceWays ways, FeedName name,
                                                                 std::vector<std::string> columns, Use use);

  FeedSource& rows() { return *source_; }
  const std::string& version() const { return version_; }
  bool is_spelled_alike() const { return is_spelled_alike_; }
  std::vector<uint64_t> partitions() const;
  std::vector<uint64_t> former_partitions;
  bool was_altered = false;

  Use use() const { return use_; }
  /// The table and its partitions, as the log names them.
  const std::vector<std::string>& parts() const { return parts_; }
  /// Ignores this table's lines in the log, because the table is a copy of the first shard's.
  void ignore_changes() { parts_.clear(); }
  bool had_partition(std::string_view name) const;
  /// Whether the unknown table name in `line` could be one that this table or a partition had between two checks.
  bool resembles_partition(const DecodedLine& line) const;
  /// Returns the OIDs for version_sql(), such as "{1,2}".
  const std::string& oids() const { return oids_; }
  /// Returns the line's change, with `table` and `number` unset. The line must change a row of one of parts().
  LoggedChange change_in(const DecodedLine& line, bool is_cut) const;
  /// Returns whether the table or only a partition is truncated. The line must truncate one of parts().
  LoggedChange::Kind truncation_in(const DecodedLine& line) const;

 private:
  Task<Status> ask_catalog(Link& link, const TableDescription& table, const std::vector<std::string>& columns);
  DecodedRows rows_by_former_names(const DecodedLine& line, LoggedChange& change) const;
  LoggedRow row_of(const DecodedRow& row) const;

  Use use_ = Use::rows;
  std::unique_ptr<FeedSource> source_;
  std::string name_, version_, oids_;
  std::vector<std::string> parts_;
  /// The names of the requested columns and then of the key's columns, as the log spells them.
  std::vector<std::string> names_;
  std::vector<bool> is_padded_;  // for each requested column
  /// The names of all columns, and of those that no dropped column precedes, which have always had their position.
  std::vector<std::string> all_columns_, steady_columns_;
  Bytes key_tag_;
  bool has_key_ = false;  // the table has a key that the log spells as reads do
  bool is_spelled_alike_ = true;
};

}  // namespace asterism::databases
