#include "services/streams/cli/worker/worker.h"

#include "services/streams/cli/worker/jobs.h"
#include "services/streams/cli/worker/lent_files.h"
#include "services/streams/cli/worker/node_link.h"
#include "services/streams/parquet/messages.h"

namespace asterism::streams::parquet {

namespace {

Result<DuckDb> start_duckdb() {
  TRY_STATUS(make_lent_files());
  TRY(const DuckDb database, DuckDb::open({input_path(), output_path()}));
  TRY_STATUS(lend_input_to(database.library));
  TRY_STATUS(prepare_scanning(database));
  TRY_STATUS(prepare_writing(database));
  return database;
}

SqlResult<wire::Outcome> do_job(const DuckDb& database, const wire::Job& job) {
  constexpr size_t rows_bytes_max = message_bytes_max - (1 << 20);
  wire::Outcome outcome;
  TRY_STATUS(begin_input(job.file_bytes()));
  if (job.kind() == wire::Job::WRITE) {
    TRY(outcome, write_output(database, job));
  } else if (job.kind() == wire::Job::SCAN) {
    TRY(*outcome.mutable_piece(), scan_input(database, job));
  } else {
    TRY(const std::vector<wire::Column> columns, describe_input(database));
    outcome.mutable_columns()->Add(columns.begin(), columns.end());
  }
  if (outcome.ByteSizeLong() <= rows_bytes_max) return outcome;
  return sql_error(sqlstate::program_limit_exceeded, "4 MiB of a Parquet file's rows yield more than {} MiB",
                   rows_bytes_max >> 20);
}

}  // namespace

int run_worker() {
  const Result<DuckDb> database = start_duckdb();
  while (const Result<Bytes> message = receive_from_node()) {
    wire::Job job;
    if (!job.ParseFromString(*message)) return 1;
    wire::Call call;
    if (database) {
      SqlResult<wire::Outcome> outcome = do_job(*database, job);
      *call.mutable_outcome() = outcome ? std::move(*outcome) : outcome_of(outcome.error());
    } else {
      call.set_cannot_start(database.error().message);
    }
    if (!tell_node(call)) break;
  }
  return 0;
}

}  // namespace asterism::streams::parquet
