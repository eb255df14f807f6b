// The changes of one Iceberg table that become one snapshot.
#pragma once

#include <deque>

#include "services/streams/iceberg/snapshots.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams::iceberg {

/// Writes added rows into new files, and rewrites each file that loses rows. Destroying the object without a commit
/// removes the new files. One call at a time; after an error the object must only be destroyed.
class TableWrite {
 public:
  /// How far a view has written, which is kept in a property of the table.
  struct Position {
    std::string name;
    std::string before, after;  // `before` is empty if the table has no such property
  };

  /// `table` must have the schema of `base`, which must pass check_writable(). The rows to remove must be read after
  /// `base` was loaded. `tables` must outlive this object.
  TableWrite(Tables& tables, std::shared_ptr<const Entry> table, VersionPtr base)
      : tables_(tables), table_(std::move(table)), base_(std::move(base)) {}
  TableWrite(const TableWrite&) = delete;
  ~TableWrite();

  const Relation& table() const { return *table_->relation; }
  uint64_t memory_bytes() const { return unwritten_bytes_ + updated_bytes_ + removed_bytes_; }

  /// Adds a row with all columns of the table. The hidden columns are null, or identify the stored row that an UPDATE
  /// has changed into this one.
  void add(const Row& row);
  /// Writes a file if enough rows wait. Call it between batches. Errors of all tasks: those of Tables and ParquetFiles.
  Task<SqlStatus> write_if_full();
  /// Call this before reading the rows to remove. Then only a compaction that is just ending can make the commit fail.
  Task<SqlStatus> hold_off_compaction();
  /// Removes the stored row that the hidden columns of `row` identify. Errors: program_limit_exceeded.
  SqlStatus remove(const Row& row);
  /// Makes the change a compaction, and adds this file to those that it rewrites.
  void rewrite(const Contents::File& file);
  /// Makes the commit fail while another write holds off compaction.
  void yield_to_rewrites() { yields_ = true; }
  /// Copies the remaining rows of the affected files. Call it after the last remove() or rewrite(). Errors also:
  /// serialization_failure.
  Task<SqlStatus> keep_other_rows();
  /// Removes all rows that the table has at the commit, except those that this write adds.
  void remove_all() { change_.removes_all = true; }
  /// The commit fails unless the table has the position `before`.
  void set_position(Position position) { position_ = std::move(position); }

  /// Writes the waiting rows, which is the slow part of commit(). Destroying this task leaves no commit in doubt.
  Task<SqlStatus> write_rest();
  /// Errors also: those of Tables::commit().
  Task<SqlStatus> commit();

 private:
  /// Rows of an UPDATE, by their positions in the file that they come from.
  using UpdatedRows = std::map<uint64_t, Row>;

  void encode(const Row& row);
  Task<SqlStatus> encode_updated_rows();
  Task<SqlStatus> restore_json_strings(const Contents::File& file, UpdatedRows& rows);
  Task<SqlStatus> check_conflicts(const Version& latest, const Manifests& manifests);
  Task<SqlResult<std::optional<Metadata>>> add_snapshot(VersionPtr latest, std::vector<std::string>& written);

  Tables& tables_;
  const std::shared_ptr<const Entry> table_;
  const VersionPtr base_;
  std::deque<Bytes> unwritten_;  // the rows that wait to be written, as row lists
  uint64_t unwritten_rows_ = 0, unwritten_bytes_ = 0;
  Bytes encoded_row_;
  bool is_update_ = false;
  /// Only for a table with jsonb columns: the rows that wait for restore_json_strings(), by their files' locations.
  std::map<std::string, UpdatedRows> updated_rows_;
  uint64_t updated_bytes_ = 0;
  std::map<std::string, Bytes> removed_rows_;  // by their files' locations; see parquet::is_deleted()
  uint64_t removed_bytes_ = 0;
  FileChange change_;
  bool yields_ = false;
  std::optional<Position> position_;
  std::string announcement_;            // see Tables::announce_rewrite()
  std::vector<std::string> own_files_;  // written files that no snapshot can refer to; the destructor removes them
};

}  // namespace asterism::streams::iceberg
