// Reads a table of Parquet files: each split is scanned by a node that holds it, and the rows come in the files' order.
#include "engine/base/contains.h"
#include "services/streams/database/readers.h"
#include "services/streams/dataflow/graph.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/iceberg/bounds.h"
#include "services/streams/iceberg/columns.h"
#include "services/streams/parquet/folders.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/parquet/parquet_files.h"
#include "services/streams/sql/explain.h"
#include "services/streams/sql/terms.h"

namespace asterism::streams {

namespace {

namespace wire = parquet::wire;

constexpr size_t running_splits_max = 32, split_attempts_max = 4, parquet_page_rows = 2048;
constexpr size_t merged_bytes_wanted = 256 << 10;
/// A split that is so far ahead of the query asks for no further piece.
constexpr size_t split_bytes_ahead = 1 << 20;
/// To send so much to another node costs far less than to scan it.
constexpr uint64_t moved_split_bytes_max = 16 << 20;
/// With the wait for its turn. A node that goes down fails its calls sooner.
constexpr Duration piece_limit = 10min;

Plan whole_rows_of(const Entry& table, const Input& input) {
  return {.inputs = {input}, .operators = {{.does = op::Scan(), .types = sql::types_of(table.relation->columns)}}};
}

class ParquetReader final : public RowReader {
 public:
  ParquetReader(const ServiceContext& context, const Requester& requester, std::shared_ptr<const Entry> table,
                const Input& input, std::shared_ptr<const iceberg::Contents> contents)
      : context_(context),
        table_(std::move(table)),
        contents_(std::move(contents)),
        plan_(input.at_files ? input.at_files : std::make_shared<const Plan>(whole_rows_of(*table_, input))),
        notes_(requester.notes.lock()),
        has_rows_(input.part == Input::Part::rows),
        tasks_(context.executor) {}

  ~ParquetReader() override {
    if (notes_ != nullptr) take_notes();
    if (tasks_.size() == 0) return;
    wire::Request request;
    request.set_query(query_);
    request.set_cancels(true);
    for (const auto& [node, share] : shares_)
      context_.member.rpc.send(node, parquet::scan_rpc, request.SerializeAsString(), RpcPriority::request);
  }

  Task<SqlResult<Page>> next() override {
    if (has_rows_ && encoded_plan_.empty()) {
      if (contents_ == nullptr) {
        CO_TRY(listing_, co_await list_files(*context_.neighbours.files, *table_));
      }
      encoded_plan_ = encode_plan(*plan_);
    }
    if (has_rows_ && unread_.empty()) CO_TRY_STATUS(co_await take_rows());
    co_await yield_now();
    CO_TRY(Changes rows, take_changes(unread_, parquet_page_rows));
    for (const Change& change : rows)
      if (change.weight != 1 || !is_of_types(change.row, plan_->operators.back().types))
        co_return sql_error(sqlstate::data_corrupted, "a scan of {} has yielded a malformed row",
                            table_->relation->name);
    const bool is_last = rows.empty();
    co_return Page{.rows = std::move(rows), .is_last = is_last};
  }

 private:
  /// The row groups that begin in one block of a file.
  struct Split {
    wire::Request request;
    std::vector<NodeId> holders;
    Bytes rows{};                    // a row list that the query has not taken
    std::optional<SqlStatus> end{};  // set when no more rows come
  };
  /// What a node has done.
  struct Share {
    uint64_t assigned_bytes = 0, splits = 0, failures = 0;
    uint64_t rows_covered = 0, bytes_read = 0, bytes_sent = 0;
    std::array<uint64_t, wire::Piece::Work_ARRAYSIZE> pieces{};
  };

  /// Takes none only at the end.
  Task<SqlStatus> take_rows() {
    // The query needs all partial groups before it yields a row, and changes its result for each page of them.
    const bool has_groups = std::holds_alternative<op::Aggregate>(plan_->operators.back().does);
    taken_.clear();
    while (taken_.size() < (has_groups ? merged_bytes_wanted : 1)) {
      CO_TRY_STATUS(co_await start_splits());
      if (splits_.empty()) break;
      Split& first = splits_.front();
      while (first.rows.empty() && !first.end) co_await changed_.wait();
      taken_ += std::exchange(first.rows, {});
      changed_.wake_all();
      if (!first.end) continue;
      CO_TRY_STATUS(*first.end);
      splits_.pop_front();
      --started_;
    }
    unread_ = taken_;
    co_return SqlStatus();
  }

  Task<SqlStatus> start_splits() {
    while (started_ < std::clamp(shares_.size() * parquet::ParquetFiles::scans_max, size_t{2}, running_splits_max)) {
      if (started_ < splits_.size())
        tasks_.spawn(run_split(splits_[started_++]));
      else if (next_file_ < file_count() && contents_ != nullptr)
        CO_TRY_STATUS(co_await add_iceberg_file(contents_->files[next_file_++]));
      else if (next_file_ < file_count())
        CO_TRY_STATUS(co_await add_listed_file(listing_.files[next_file_++].path));
      else
        break;
    }
    co_return SqlStatus();
  }

  size_t file_count() const { return contents_ != nullptr ? contents_->files.size() : listing_.files.size(); }

  Task<SqlStatus> add_iceberg_file(const iceberg::Contents::File& file) {
    co_await yield_now();
    if (iceberg::excludes(*plan_, *table_, *file.data)) {
      ++skipped_files_;
      co_return SqlStatus();
    }
    co_return co_await add_splits(file.path, iceberg::scan_of(*table_, file));
  }

  Task<SqlStatus> add_listed_file(const std::string& path) {
    co_await yield_now();
    const Columns& columns = table_->relation->columns;
    SqlResult<parquet::FolderValues> folders =
        parquet::folder_values(table_->definition.source().path(), path, columns);
    if (!folders) co_return sql_error(folders.error().state, "{}: {}", path, folders.error().message);
    if (parquet::excludes(*plan_, *folders)) {
      ++skipped_files_;
      co_return SqlStatus();
    }
    wire::Job job;
    for (const Column& column : columns) *job.add_columns() = parquet::to_wire(column);
    job.mutable_scan()->mutable_folder_columns()->Add(folders->columns.begin(), folders->columns.end());
    Row values;
    for (const uint32_t column : folders->columns) values.push_back(folders->row[column]);
    append_row(values, *job.mutable_scan()->mutable_folder_values());
    co_return co_await add_splits(path, std::move(job));
  }

  /// The job has the columns, and what the scan knows of this file.
  Task<SqlStatus> add_splits(const std::string& path, wire::Job job) {
    CO_TRY(const auto file, co_await context_.neighbours.files->open(table_->relation->owner, path));
    wire::Request request = parquet::request_for(*table_, path, file->info());
    request.set_query(query_);
    request.mutable_job()->MergeFrom(job);
    request.mutable_job()->set_kind(wire::Job::SCAN);
    wire::Scan& scan = *request.mutable_job()->mutable_scan();

    std::vector<FileAccess::Block> blocks = file->blocks();
    if (blocks.empty()) blocks.emplace_back();
    for (size_t place = 0; place < blocks.size(); ++place) {
      scan.set_from_byte(scan.to_byte());
      scan.set_to_byte(place + 1 < blocks.size() ? blocks[place + 1].offset : file->info().bytes);
      for (const NodeId holder : blocks[place].nodes) shares_.try_emplace(holder);
      splits_.push_back({.request = request, .holders = std::move(blocks[place].nodes)});
    }
    co_return SqlStatus();
  }

  std::string datacenter_of(NodeId node) const {
    const NodeInfo* info = context_.member.cluster.node(node);
    return info != nullptr ? info->place.datacenter : "";
  }

  /// The holder that has got least of this query, or for a small split another node that has got less. Any node can
  /// read any file, so this one is the last resort.
  NodeId choose_node(const Split& split, const std::vector<NodeId>& failed) {
    std::optional<NodeId> chosen;
    for (const NodeId holder : split.holders) {
      if (contains(failed, holder) || !context_.member.liveness.up(holder)) continue;
      if (!chosen || shares_[holder].assigned_bytes < shares_[*chosen].assigned_bytes) chosen = holder;
    }
    const uint64_t bytes = split.request.job().scan().to_byte() - split.request.job().scan().from_byte();
    NodeId node = chosen.value_or(context_.self);
    if (chosen && failed.empty() && bytes <= moved_split_bytes_max) {
      // The query ends with its busiest node.
      for (const auto& [other, share] : shares_)
        if (share.assigned_bytes + bytes / 2 < shares_[node].assigned_bytes && share.failures == 0 &&
            context_.member.liveness.up(other) && datacenter_of(other) == datacenter_of(*chosen))
          node = other;
    }
    shares_[node].assigned_bytes += bytes;
    return node;
  }

  Task<Result<wire::Outcome>> ask(NodeId node, wire::Request request, Instant deadline) {
    request.mutable_job()->mutable_scan()->set_plan(encoded_plan_);
    CO_TRY(const Bytes answer,
           co_await context_.member.rpc.call(node, parquet::scan_rpc, request.SerializeAsString(), deadline));
    wire::Outcome outcome;
    if (!outcome.ParseFromString(answer)) co_return fail(ErrorCode::corrupt, "a malformed piece of a scan");
    co_return outcome;
  }

  /// A node keeps nothing between pieces, so another one can go on where a lost one has stopped.
  Task<SqlStatus> read_pieces(Split& split) {
    std::vector<NodeId> failed;
    for (NodeId node = choose_node(split, failed);;) {
      while (split.rows.size() >= split_bytes_ahead) co_await changed_.wait();
      const Instant deadline = context_.executor.now() + piece_limit;
      const Result<wire::Outcome> outcome = co_await ask(node, split.request, deadline);
      // Another node would take as long.
      if (!outcome && context_.executor.now() >= deadline)
        co_return sql_error(sqlstate::program_limit_exceeded, "{}: a piece of its scan has taken more than {} minutes",
                            split.request.path(), piece_limit / 1min);
      Share& share = shares_[node];
      if (!outcome) {
        ++share.failures;
        failed.push_back(node);
        if (failed.size() == split_attempts_max)
          co_return sql_error(SqlError(outcome.error()).state, "{}: {}", split.request.path(), outcome.error().message);
        node = choose_node(split, failed);
        continue;
      }
      CO_TRY_STATUS(parquet::status_of_file(*outcome, split.request.path()));
      const wire::Piece& piece = outcome->piece();
      share.rows_covered += piece.rows_covered();
      share.bytes_read += outcome->bytes_read();
      share.bytes_sent += piece.rows().size();
      if (piece.rows_covered() > 0 && wire::Piece::Work_IsValid(piece.duckdb_work()))
        ++share.pieces[piece.duckdb_work()];
      split.rows += piece.rows();
      changed_.wake_all();
      if (piece.next_row() == 0) {
        ++share.splits;
        co_return SqlStatus();
      }
      split.request.mutable_job()->mutable_scan()->set_next_row(piece.next_row());
      split.request.mutable_job()->mutable_scan()->set_rows_max(piece.rows_max());
    }
  }

  Task<void> run_split(Split& split) {
    split.end = co_await read_pieces(split);
    changed_.wake_all();
  }

  void take_notes() const {
    const Relation& table = *table_->relation;
    notes_->push_back(fmt::format("Files of {}: {}, of which {} are skipped by their {}", table.name, file_count(),
                                  skipped_files_, contents_ != nullptr ? "statistics" : "folders"));
    for (const std::string& line : sql::explain(*plan_, {{table.id, table.name}}, {})) notes_->push_back("  " + line);
    for (const auto& [node, share] : shares_) {
      if (share.assigned_bytes == 0) continue;
      const std::string work =
          fmt::format("aggregated={} filtered={} decoded={}", share.pieces[wire::Piece::AGGREGATED],
                      share.pieces[wire::Piece::FILTERED], share.pieces[wire::Piece::DECODED]);
      notes_->push_back(fmt::format("  {}: splits={} rows={} bytes={} read={} sent={} failures={}; by DuckDB: {}",
                                    context_.member.cluster.name_of(node), share.splits, share.rows_covered,
                                    share.assigned_bytes, share.bytes_read, share.bytes_sent, share.failures, work));
    }
  }

  const ServiceContext& context_;
  const std::shared_ptr<const Entry> table_;
  const std::shared_ptr<const iceberg::Contents> contents_;  // of an Iceberg table
  const std::shared_ptr<const Plan> plan_;
  const std::shared_ptr<std::vector<std::string>> notes_;
  const bool has_rows_;  // errors() of such a table is empty
  const uint64_t query_ = context_.random.next();
  Bytes encoded_plan_;
  FileListing listing_;  // of any other table
  size_t next_file_ = 0, skipped_files_ = 0;
  std::deque<Split> splits_;
  size_t started_ = 0;  // the first of splits_
  std::map<NodeId, Share> shares_;
  Bytes taken_;
  BytesView unread_;  // of taken_
  WaitQueue changed_;
  TaskGroup tasks_;
};

}  // namespace

std::unique_ptr<RowReader> parquet_reader(const ServiceContext& context, const Requester& requester,
                                          std::shared_ptr<const Entry> table, const Input& input,
                                          std::shared_ptr<const iceberg::Contents> contents) {
  return std::make_unique<ParquetReader>(context, requester, std::move(table), input, std::move(contents));
}

}  // namespace asterism::streams
