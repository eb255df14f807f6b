// One execution of a SELECT: reads partition by partition or along the ring, filters, groups, and writes rows.
#pragma once

#include "services/tables/cql/execute.h"
#include "services/tables/cql/plan/nearest.h"
#include "services/tables/cql/plan/paging.h"
#include "services/tables/cql/plan/plan_select.h"

namespace asterism::cql {

class SelectRun {
 public:
  /// The arguments must outlive the run.
  SelectRun(StatementExecutor& executor, const Plan& plan, const QueryOptions& options);
  // One after the other, as far as there is no error.
  Answer<void> prepare();
  Task<Answer<void>> read_all();
  Outcome finish();

 private:
  enum class Flow : uint8_t { go_on, next_partition, stop };

  Answer<void> prepare_limits();
  Answer<void> prepare_reads();
  Answer<void> resume_page();
  Task<tables::Served<tables::ReadPage>> read(const tables::ReadCommand& command);
  Task<tables::Served<tables::ReadPage>> read_on(const tables::ReadCommand& command);
  uint32_t rows_to_search() const;
  /// What is left of the one at hand.
  const tables::ReadCommand& next_command();
  void leave_partition();
  Answer<Flow> consume(const tables::ReadPage& page);
  Answer<Flow> consume_partition(const tables::LivePartition& partition, bool continues);
  /// Writes the partition's rows up to the last one before a limit, where columns are all that is asked of them. Gives
  /// their number.
  Answer<size_t> write_plainly(const tables::LivePartition& partition);
  /// A row with its values in row_; `clustering` is none for static content without rows.
  Answer<Flow> offer(const tables::LivePartition& partition, const BytesView* clustering);
  Answer<Flow> offer_to_group(const tables::LivePartition& partition, const BytesView* clustering);
  void stop_before(const tables::LivePartition& partition, const BytesView* clustering);
  void open_group();
  Answer<void> close_group();
  Answer<void> close_last_group();
  void write_columns(const RowValues& row);
  Answer<MaybeBytes> result_cell(const Selection& selection, const RowValues& row,
                                 const std::vector<MaybeBytes>& aggregates);
  Answer<void> emit(const RowValues& row, const std::vector<MaybeBytes>& aggregates);
  Answer<void> collect(const RowValues& row, const std::vector<MaybeBytes>& aggregates);
  Answer<void> emit_sorted();
  /// Up to the limits each row that is read becomes one of the answer.
  bool gives_every_row() const { return filters_.empty() && !plan_.aggregated() && !sorts_; }
  bool page_full() const { return options_.page_size > 0 && emitted_ >= static_cast<uint32_t>(options_.page_size); }
  Bytes paging_state() const;
  Answer<size_t> stage_at(const PagingState& state) const;
  uint64_t scan() const;
  /// Of the statement and its values. A paging state with another one is only a place: see stage_at().
  uint32_t fingerprint() const;
  std::vector<std::string> warnings() const;

  StatementExecutor& executor_;
  const Plan& whole_;
  const SelectPlan& plan_;
  const QueryOptions& options_;
  FunctionContext functions_;
  Arena arena_;
  Bindings bindings_;
  int64_t now_s_ = 0;
  tables::Consistency consistency_ = tables::Consistency::one;

  boost::container::small_vector<tables::ReadCommand, 1> commands_;
  std::vector<BoundFilter> filters_;
  std::vector<tables::IndexLookup> lookups_;
  uint32_t per_partition_limit_ = UINT32_MAX;
  uint32_t remaining_ = UINT32_MAX;
  bool sorts_ = false;  // several partitions and ORDER BY, or ANN

  // Where the run is.
  size_t stage_ = 0;
  Bytes next_;
  std::optional<PartitionKey> partition_;
  uint32_t partition_rows_ = 0;
  bool partition_seen_ = false;
  uint32_t emitted_ = 0;
  size_t computed_bytes_ = 0;  // of the result
  bool more_ = false;
  uint32_t reads_ = 0;
  uint64_t live_rows_ = 0, tombstones_ = 0;  // in all pages that were read
  bool waited_ = false;                      // for a slow client, whose time does not count against the read's

  RowValues row_;
  std::optional<RowValues> group_;  // the group's first row
  Bytes group_key_;
  std::vector<std::unique_ptr<Aggregate>> aggregates_;
  std::vector<std::pair<Bytes, std::vector<MaybeBytes>>> collected_;
  std::unique_ptr<NearestRows> nearest_;  // for ANN, instead of collected_

  Bytes out_;
  std::optional<wire::RowsWriter> writer_;
};

}  // namespace asterism::cql
