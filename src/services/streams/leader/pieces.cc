#include "services/streams/leader/pieces.h"

#include "engine/base/bulk_data.h"
#include "engine/runtime/timeout.h"
#include "services/streams/flow/limits.h"
#include "services/streams/flow/pair_list.h"
#include "services/streams/flow/row_list.h"
#include "services/streams/source/record_decoder.h"
#include "services/streams/source/topics.h"

namespace asterism::streams {

namespace {

constexpr size_t piece_stored_pages_max = 16, piece_record_pages_max = 4;
/// A piece of a partition takes no further page once its rows have so many values.
constexpr size_t piece_values_wanted = 200'000;
/// By memory_of(), of what the part makes of several rows.
constexpr uint64_t piece_step_bytes_max = 16 << 20;

}  // namespace

/// All that the computations of one request touch.
struct PieceScanner::Job {
  SqlStatus prepare() {
    TRY(plan, decode_plan(request.plan()));
    if (plan.inputs.size() != 1) return sql_error(sqlstate::data_corrupted, "a scan's plan has several inputs");
    plan.inputs[0].only_appends = true;
    *piece.mutable_next() = request.from();
    if (request.definition().empty()) return {};
    proto::Definition definition;
    TRY_STATUS(parse_into(request.definition(), definition));
    TRY(table, Entry::read(std::move(definition)));
    return {};
  }

  /// Adds what the part yields for these rows to the piece. False if that is too much, and fewer rows should be tried.
  SqlResult<bool> add(std::span<const Change> rows) {
    const size_t width = plan.operators[0].types.size();
    if (std::ranges::any_of(rows, [&](const Change& change) { return change.row.size() != width; }))
      return sql_error(sqlstate::data_corrupted, "a scanned row has other columns than its query");
    StepLimits limits;
    if (rows.size() > 1) limits.bytes_max = piece_step_bytes_max;
    InMemoryMap state;
    const SqlResult<StepOutput> output =
        run_step(plan, std::array{StepInput{.changes = rows, .has_ended = true}}, true, state, limits);
    if (!output && rows.size() > 1 && output.error().state == sqlstate::program_limit_exceeded) return false;
    TRY_STATUS(output);
    if (!output->errors.empty()) return std::unexpected(error_of_row(output->errors[0].row));
    for (const Change& change : output->rows) append_change(change.weight, change.row, *piece.mutable_rows());
    piece.set_rows_covered(piece.rows_covered() + rows.size());
    return true;
  }

  SqlStatus add_stored(const proto::Reply::Page& page) {
    TRY(Changes rows, read_stored_rows(page.pairs(), plan.inputs[0].needed));
    if (table != nullptr)
      for (Change& change : rows) set_width(*table->relation, table->relation->columns.size(), change.row);
    size_t count = rows.size();
    for (;; count = fewer_than(count)) {
      TRY(const bool fits, add(std::span(rows).first(count)));
      if (fits) break;
    }
    if (count < rows.size()) {
      TRY(const auto pairs, read_pair_list(page.pairs()));
      piece.mutable_next()->set_key(pairs[count].key);
    } else if (page.next().empty()) {
      piece.clear_next();
    } else {
      piece.mutable_next()->set_key(page.next());
    }
    return {};
  }

  SqlStatus add_records() {
    for (size_t count = records;; count = fewer_than(count)) {
      SourceRows decoded;
      if (request.from().has_latest_event()) decoded.latest_event_us = request.from().latest_event();
      const uint64_t next = decode_first(count, decoded);
      TRY(const bool fits, add(decoded.rows));
      if (!fits) continue;
      piece.set_bad_records(decoded.errors.size());
      piece.set_late_rows(decoded.late_rows);
      piece.mutable_next()->set_offset(next);
      if (decoded.latest_event_us) piece.mutable_next()->set_latest_event(*decoded.latest_event_us);
      if (next >= request.end_offset()) piece.clear_next();
      pages.clear();  // here, and not on the core
      return {};
    }
  }

  /// Returns the offset behind these records.
  uint64_t decode_first(size_t count, SourceRows& decoded) const {
    for (const RecordPage& page : pages) {
      const size_t taken = std::min(count, page.records.size());
      decoded.add(*table, plan.inputs[0].needed, page, std::span(page.records).first(taken));
      if (taken < page.records.size()) return page.records[taken].offset;
      count -= taken;
    }
    return pages.back().next;
  }

  static size_t fewer_than(size_t count) { return std::max<size_t>(count / 8, 1); }

  proto::Request::Scan request;
  Plan plan{};
  std::shared_ptr<const Entry> table{};  // of Scan.definition
  std::vector<RecordPage> pages{};
  size_t records = 0;  // in `pages`
  proto::ScanPiece piece{};
};

Task<Result<SqlResult<proto::ScanPiece>>> PieceScanner::scan(proto::Request::Scan request, NodeId asker,
                                                             Instant deadline) {
  constexpr Duration wanted_poll = 50ms;
  const uint64_t reader = request.reader();
  wanted_.insert(reader);
  const auto is_wanted = [&] { return wanted_.contains(reader) && context_.member.liveness.up(asker); };
  auto piece = co_await with_timeout_unless(wanted_poll, is_wanted, deadline, run(std::move(request)));
  wanted_.extract(reader);
  co_return piece;
}

Task<Result<SqlResult<proto::ScanPiece>>> PieceScanner::run(proto::Request::Scan request) {
  const auto job = std::make_shared<Job>(std::move(request));
  has_passed_bulk_data = true;
  SqlStatus status = co_await compute_([job] { return job->prepare(); });
  if (status && job->table != nullptr && job->table->reads_topic()) {
    const Semaphore::Permit turn = co_await partition_turns_.acquire();
    CO_TRY_STATUS(co_await read_records(*job));
    status = co_await compute_([job] { return job->add_records(); });
  } else if (status) {
    status = co_await scan_stored(job);
  }
  if (!status) co_return SqlResult<proto::ScanPiece>(std::unexpect, std::move(status).error());
  co_return std::move(job->piece);
}

Task<SqlStatus> PieceScanner::scan_stored(std::shared_ptr<Job> job) {
  const proto::ScanPiece& piece = job->piece;
  proto::KeyRange range;
  range.set_to(job->request.end_key());
  for (size_t pages = 0; pages < piece_stored_pages_max && piece.has_next() && piece.rows().size() < page_bytes;
       ++pages) {
    range.set_from(piece.next().key());
    CO_TRY(proto::Reply::Page page, co_await cursors_.read(job->request.cursor(), range));
    CO_TRY_STATUS(co_await compute_([job, owned = std::move(page)] { return job->add_stored(owned); }));
  }
  co_return SqlStatus();
}

Task<Status> PieceScanner::read_records(Job& job) {
  const proto::Request::Scan& request = job.request;
  const size_t records_wanted = piece_values_wanted / job.table->relation->columns.size();
  uint64_t offset = request.from().offset();
  do {
    CO_TRY(RecordPage page,
           co_await read_partition(context_.neighbours, *job.table, request.topic_id(), request.partition(), offset));
    std::erase_if(page.records, [&](const TopicAccess::Record& each) { return each.offset >= request.end_offset(); });
    offset = page.next;
    job.records += page.records.size();
    job.pages.push_back(std::move(page));
  } while (offset < request.end_offset() && job.pages.size() < piece_record_pages_max && job.records < records_wanted);
  co_return Status();
}

}  // namespace asterism::streams
