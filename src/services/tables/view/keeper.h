// Background work on views: fills a new one from this replica's rows, and compares views with their base tables.
#pragma once

#include "engine/base/metrics.h"
#include "services/tables/view/writer.h"

namespace asterism::tables {

/// Used by one core.
class ViewKeeper {
 public:
  /// `period`: the pause between two comparisons. The rest must outlive it.
  ViewKeeper(Duration period, Member& member, const Schema& schema, Replica& replica, Coordinator& coordinator,
             ViewWriter& writer);
  void start();
  void report(MetricsPage& page) const;
  uint64_t repaired_rows() const { return repaired_rows_; }

 private:
  struct StoredRow {
    RowKey key;
    Row row;
  };
  /// Rows of a table on this replica. They point into `result`.
  struct Page {
    ReadResult result;
    std::vector<StoredRow> rows;
  };
  /// A comparison reads the base table, then the view.
  struct Progress {
    bool from_base = true;
    Bytes next;  // a storage key
    bool operator==(const Progress&) const = default;
  };
  enum class Shards : uint8_t { held, looked_after };

  std::vector<uint32_t> view_numbers() const;
  std::optional<Projection> projection_of(uint32_t view) const;
  Result<Page> read_page(const Table& table, const Bytes& from, Shards shards);
  Task<void> build_all();
  Task<Status> build(uint32_t view);
  Task<void> compare_all();
  Task<Status> compare(uint32_t view, Progress& progress);
  Task<Status> add_missing(const Projection& projection, const StoredRow& of_base);
  Task<Status> delete_surplus(const Projection& projection, const StoredRow& of_view);
  Task<Result<Row>> read_everywhere(const TablePtr& table, const RowKey& key, ReadResult& storage);
  Task<Status> repair(const TablePtr& view, const RowKey& key, const Row& row);

  const Duration period_;
  Member& member_;
  Executor& executor_;
  const Schema& schema_;
  Replica& replica_;
  Coordinator& coordinator_;
  ViewWriter& writer_;
  Log log_;
  uint64_t repaired_rows_ = 0;
  TaskGroup tasks_;
};

/// Whether the view has been sent all rows that this replica had when the view was created.
bool is_view_built(const Replica& replica, uint32_t view);

}  // namespace asterism::tables
