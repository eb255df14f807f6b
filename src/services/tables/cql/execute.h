// Runs plans: bound values in, rows or effects out.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "engine/ports/clock.h"
#include "engine/ports/random.h"
#include "engine/runtime/channel.h"
#include "front/access/access.h"
#include "services/tables/cql/plan/plan.h"
#include "services/tables/protocol/request.h"
#include "services/tables/protocol/rows.h"
#include "services/tables/replica/table_service.h"

namespace asterism {
class Liveness;
class MetadataService;
}  // namespace asterism

namespace asterism::cql {

/// The client that gets an answer.
class Recipient {
 public:
  /// The client no longer waits for the answer.
  virtual bool gone() const = 0;
  /// Earlier answers have to be taken first; `co_await taken()` resumes whenever some were.
  virtual bool full() const = 0;
  virtual WaitQueue::Waiter taken() = 0;

 protected:
  ~Recipient() = default;
};

/// What a request says beside its statement.
struct QueryOptions {
  /// The logged-in user, if any; must outlive the execution.
  const Principal* principal = nullptr;
  wire::Consistency consistency = wire::Consistency::one;
  std::optional<wire::Consistency> serial_consistency;
  /// In the order of the markers; the views must outlive the execution. See bind_by_name.
  std::vector<wire::Value> values;
  int32_t page_size = 0;  // rows; 0 or less: no paging
  std::optional<BytesView> paging_state;
  std::optional<int64_t> timestamp_us;    // the client's default timestamp
  std::optional<int32_t> now_in_seconds;  // v5: instead of the node's clock for expiry
  int64_t now_s(int64_t now_us) const { return now_in_seconds ? *now_in_seconds : now_us / 1'000'000; }
  Instant deadline = Instant::never();
  /// Time for each read of a SELECT with several, even past the deadline, so that a large table can be counted.
  Duration read_limit{0};
  /// A SELECT does not begin while it is full, and reads no more once it is gone. Must outlive the execution.
  Recipient* recipient = nullptr;
  /// Null unless the request is traced. Must outlive the execution.
  tables::Trace* trace = nullptr;
  /// Its text or its values are so long that they are processed in slices.
  bool is_large = false;

  // How rows are written.
  wire::Version version = wire::Version::v4;
  int16_t stream = 0;
  bool skip_metadata = false;
  std::optional<Bytes> new_metadata_id;  // v5: announces changed columns (and then metadata is not skipped)
};

/// A whole RESULT envelope, ready to be framed.
struct RowsResult {
  Bytes envelope;
  uint64_t row_count = 0;
  bool more = false;  // the envelope carries a paging state

  /// Of version 4. The message is wire::Rows, with views into the envelope.
  wire::Response decoded() const;
};

struct Outcome {
  std::variant<wire::ErrorResponse, wire::VoidResult, RowsResult, wire::SetKeyspace, wire::SchemaChange> body;
  std::vector<std::string> warnings;  // to send with the answer; rows carry theirs already
};

/// The rows as one page, or the error if they are too large for an answer.
Outcome rows_outcome(const wire::ResultMetadata& metadata, std::span<const std::vector<Bytes>> rows,
                     wire::Version version, int16_t stream);

/// One statement of a BATCH request.
struct BatchEntry {
  PlanPtr plan;
  std::vector<wire::Value> values;
};

/// An INSERT, UPDATE or DELETE with its values.
struct BoundWrite {
  const WritePlan* plan = nullptr;
  std::span<const wire::Value> values;
};

/// How changes of schemas and users take effect.
class SchemaChanges {
 public:
  virtual ~SchemaChanges() = default;
  /// Completes once the record (MetadataState::encode_record) is applied on this node. Errors: as
  /// MetadataService::propose.
  virtual Task<Result<Bytes>> propose(Bytes record, Instant deadline) = 0;
  /// Whether the member is known to be down.
  virtual bool is_down(NodeId) const { return false; }
};
std::unique_ptr<SchemaChanges> make_schema_changes(MetadataService& metadata, const Liveness& liveness);

/// Executes statements for all sessions of a core. Its arguments must outlive it, and it must outlive its tasks.
class StatementExecutor {
 public:
  StatementExecutor(Catalog catalog, tables::TableService& tables, SchemaChanges& changes, const Clock& clock,
                    Random& random);

  const Catalog& catalog() const { return catalog_; }

  /// From now on nothing is executed for clients that have not logged in.
  void require_principals() { principals_required_ = true; }
  /// Why `principal` may not execute the plan; null is a client that has not logged in. execute() asks itself.
  std::optional<wire::ErrorResponse> refusal(const Plan& plan, const Principal* principal) const;

  /// SELECT, INSERT, UPDATE, DELETE, BATCH, USE and schema statements. Plan and options must outlive the task.
  Task<Outcome> execute(const Plan& plan, const QueryOptions& options);
  /// The protocol's BATCH: its statements must be writes. `options.values` is not used.
  Task<Outcome> execute_batch(wire::BatchType type, std::vector<BatchEntry> entries, QueryOptions options);

 private:
  friend class SelectRun;
  friend class WriteRun;
  /// Microseconds of the wall clock, larger than any given before, unless those came from a clock that was outvoted.
  int64_t next_timestamp_us();
  Task<Outcome> select(const Plan& plan, const QueryOptions& options);
  Task<Outcome> write(const Plan& plan, const QueryOptions& options);
  Task<Outcome> read_and_write(const WritePlan& statement, const QueryOptions& options);
  Task<Outcome> store(Answer<std::vector<tables::TableMutation>> mutations, bool logged, const QueryOptions& options,
                      Instant deadline);
  Task<Outcome> batch(const Plan& plan, const QueryOptions& options);
  Task<Outcome> write_batch(const BatchPlan& batch, std::vector<BoundWrite> writes, const QueryOptions& options);
  Task<Outcome> write_conditionally(std::vector<BoundWrite> writes, bool is_batch, const QueryOptions& options);
  Task<Outcome> write_counters(std::vector<BoundWrite> writes, const QueryOptions& options);
  Task<Outcome> change_schema(const Plan& plan, const QueryOptions& options);

  Catalog catalog_;
  tables::TableService& tables_;
  SchemaChanges& changes_;
  const Clock& clock_;
  Random& random_;
  int64_t last_timestamp_us_ = 0;
  bool was_clock_doubted_ = false;  // at the last timestamp
  bool principals_required_ = false;
};

/// Unauthorized (0x2100), in Cassandra's words.
wire::ErrorResponse unauthorized(std::string text);
wire::ErrorResponse no_permission(const Principal& principal, const Need& need);

/// Puts values that were sent with names into the order of the plan's markers; a marker without a name has its
/// column's. Names that no marker has are passed over. Errors: invalid where a marker has no value.
Answer<std::vector<wire::Value>> bind_by_name(const Plan& plan, const std::vector<wire::Value>& values,
                                              const std::vector<BytesView>& names);

/// The CQL error for a request that did not reach its consistency level. `write`: the type to name; none for reads.
wire::ErrorResponse to_error(const tables::RequestFailure& failure, std::optional<wire::WriteType> write);
/// InvalidRequest (0x2200) and the other codes without fields.
wire::ErrorResponse to_error(const Error& error);

}  // namespace asterism::cql
