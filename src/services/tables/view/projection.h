// The row that a view has for a row of its base table (docs/internals/views.md).
#pragma once

#include "services/tables/replica/read_result.h"
#include "services/tables/schema/schema.h"

namespace asterism::tables {

struct RowKey {
  int64_t token = 0;
  Bytes partition, clustering;
  bool operator==(const RowKey&) const = default;

  Mutation mutation(const Table& table, const Row& row) const;
  ReadCommand read(const Table& table) const;
};

/// A stored row in which the partition's deletions have become its own; empty if there is none. Errors: corrupt.
Result<Row> with_deletions(const PartitionHead& head, BytesView clustering, BytesView stored);
/// No bytes are no deletions. Errors: corrupt.
Result<PartitionHead> head_of(const ReadResult::Partition& partition);

/// Rows of the base table are given as by with_deletions(). Views in results point where those of the arguments do.
class Projection {
 public:
  /// Both of the same moment of the schema.
  Projection(TablePtr base, TablePtr view);
  const TablePtr& base() const { return base_; }
  const TablePtr& view() const { return view_; }

  /// None if the row is not in the view: a filter excludes it, or a part of the view's key is null or no valid key.
  std::optional<RowKey> view_key(const RowKey& base_key, const Row& row) const;
  /// None if the key is malformed.
  std::optional<RowKey> base_key(const RowKey& view_key) const;
  /// False if base_key() may spell the partition key otherwise than the base table does, as 1.5 for 1.50.
  bool base_key_is_exact() const;
  /// What the view has under view_key().
  Row project(const Row& row) const;

  /// What the view must be told when a row of the base table has changed.
  std::vector<Mutation> changes(const RowKey& base_key, const Row& before, const Row& after) const;
  /// Deletes all of a view's row that the base table lacks. `row` must have been read after it, from all replicas.
  Row surplus(const RowKey& view_key, const Row& of_view, const RowKey& base_key, const Row& row) const;

  /// Deletions that a projection makes count from this time.
  int64_t now_s = 0;

 private:
  const Cell* key_cell(const Row& row) const;
  Cell deleted(Cell cell) const;
  Row without_marker(const Cell& marker) const;

  TablePtr base_, view_;
  const View& definition_;
  const Column* added_to_key_ = nullptr;  // the regular column of the base table that is in the view's key
};

/// One for each view of the table; none if there is no such table.
std::vector<Projection> projections_of(const Schema& schema, uint32_t base, int64_t now_s);

}  // namespace asterism::tables
