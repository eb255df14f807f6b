#include "services/streams/parquet/parquet_files.h"

#include "engine/runtime/timeout.h"
#include "services/streams/parquet/folders.h"
#include "services/streams/parquet/messages.h"
#include "services/streams/source/found_columns.h"

namespace asterism::streams::parquet {

namespace {

constexpr Duration write_turn_wait_max = 30s, start_wait_max = 15s, description_limit = 60s, cancellation_poll = 100ms;

}  // namespace

ParquetFiles::ParquetFiles(const ServiceContext& context)
    : context_(context), workers_(context.executor, context.programs), tasks_(context.executor) {
  context.member.rpc.handle(scan_rpc, [this](RpcRequest call) { return serve(std::move(call)); });
}

void ParquetFiles::start() {
  is_running_ = true;
  started_.wake_all();
}

void ParquetFiles::stop() {
  is_running_ = false;
  wanted_.clear();
  tasks_.cancel();
  workers_.stop();
}

Task<Result<Bytes>> ParquetFiles::serve(RpcRequest call) {
  wire::Request request;
  if (!request.ParseFromString(call.payload)) co_return fail(ErrorCode::corrupt, "a malformed request for a scan");
  // The port takes statements a moment before the service starts, and their last resort is this node.
  if (!is_running_ && call.from == context_.self) (void)co_await with_timeout(start_wait_max, woken(started_));
  if (!is_running_) co_return fail(ErrorCode::unavailable, "the node does not serve streams");
  const uint64_t query = request.query();
  if (request.cancels()) {
    wanted_.erase(query);
    co_return Bytes();
  }
  wanted_.insert(query);
  const auto is_wanted = [&] { return wanted_.contains(query) && context_.member.liveness.up(call.from); };
  const Result<wire::Outcome> outcome =
      co_await with_timeout_unless(cancellation_poll, is_wanted, call.deadline, read(std::move(request)));
  wanted_.extract(query);
  if (!outcome) co_return fail(outcome.error());
  co_return outcome->SerializeAsString();
}

Task<Result<wire::Outcome>> ParquetFiles::read(wire::Request request) {
  const Semaphore::Permit turn = co_await (request.job().kind() == wire::Job::SCAN ? scans_ : descriptions_).acquire();
  CO_TRY(const auto file, co_await context_.neighbours.files->open(request.user(), request.path()));
  if (file->info().id != request.file_id() || file->info().version != request.file_version())
    co_return outcome_of({sqlstate::serialization_failure, "it has changed while it was read"});
  if (request.job().has_listed_bytes() && request.job().listed_bytes() != file->info().bytes)
    co_return outcome_of({sqlstate::data_corrupted, fmt::format("it has {} bytes, and the table's manifest says {}",
                                                                file->info().bytes, request.job().listed_bytes())});
  uint64_t bytes_read = 0;
  const auto serve_read = [&](wire::Call call) {
    const size_t bytes = std::min(call.read().bytes(), FileAccess::read_bytes_max);
    bytes_read += bytes;
    return file->read(call.read().offset(), bytes);
  };
  CO_TRY(wire::Outcome outcome, co_await workers_.run(std::move(*request.mutable_job()), serve_read));
  outcome.set_bytes_read(bytes_read);
  co_return outcome;
}

Task<SqlResult<std::vector<wire::Column>>> ParquetFiles::describe(const Entry& table, const FileListing& listing) {
  const FileListing::File& first = listing.files.front();
  CO_TRY(const wire::Outcome outcome,
         co_await with_timeout(description_limit, read(request_for(table, first.path, first.info))));
  CO_TRY_STATUS(status_of_file(outcome, first.path));
  std::vector<wire::Column> columns(outcome.columns().begin(), outcome.columns().end());
  for (const Column& of_folder : folder_columns(table.definition.source().path(), listing))
    if (!find_column(columns, of_folder.name)) columns.push_back(to_wire(of_folder));
  co_return columns;
}

Task<SqlResult<Columns>> ParquetFiles::find_columns(const Entry& table) {
  CO_TRY(const FileListing listing, co_await list_files(*context_.neighbours.files, table));
  if (listing.files.empty())
    co_return sql_error(sqlstate::invalid_table_definition, "the table's columns cannot be found: {} is empty",
                        table.definition.source().path());
  CO_TRY(const std::vector<wire::Column> described, co_await describe(table, listing));
  Columns columns;
  for (const wire::Column& each : described) {
    CO_TRY(columns.emplace_back(), from_wire(each));
    CO_TRY_STATUS(check_readable(each, columns.back().type));
  }
  co_return with_usable_names(std::move(columns));
}

Task<SqlStatus> ParquetFiles::check_table(const Entry& table) {
  CO_TRY(const FileListing listing, co_await list_files(*context_.neighbours.files, table));
  if (listing.files.empty()) co_return SqlStatus();
  CO_TRY(const std::vector<wire::Column> described, co_await describe(table, listing));
  const std::string& first = listing.files.front().path;
  const Columns& columns = table.relation->columns;
  CO_TRY(const FolderValues of_folders, folder_values(table.definition.source().path(), first, columns));
  for (uint32_t place = 0; place < columns.size(); ++place) {
    if (std::ranges::count(of_folders.columns, place) > 0) continue;
    const std::optional<size_t> found = find_column(described, columns[place].name);
    if (!found) co_return sql_error(sqlstate::undefined_column, "{} has no column \"{}\"", first, columns[place].name);
    CO_TRY_STATUS(check_readable(described[*found], columns[place].type));
  }
  co_return SqlStatus();
}

Task<void> ParquetFiles::remove_quietly(std::string user, std::string path) {
  // No table reads a file that stays, because its name begins with a dot.
  (void)co_await context_.neighbours.files->remove(std::move(user), std::move(path));
}

Task<SqlResult<wire::Outcome>> ParquetFiles::write(std::string user, std::string path,
                                                   std::vector<wire::Column> columns, RowsToWrite rows) {
  FileAccess& files = *context_.neighbours.files;
  if (const auto found = co_await files.find(user, path); path.ends_with('/') || (found && found->directory))
    co_return sql_error(sqlstate::wrong_object_type, "\"{}\" is a directory; name a file in it", path);
  const auto turn = co_await with_timeout(write_turn_wait_max, as_result(writes_.acquire()));
  if (!turn)
    co_return sql_error(sqlstate::configuration_limit_exceeded, "this node writes {} Parquet files; try again later",
                        writes_max);

  struct Unfinished {
    ~Unfinished() {
      if (!path.empty() && owner.is_running_) owner.tasks_.spawn(owner.remove_quietly(user, path));
    }
    ParquetFiles& owner;
    std::string user, path;
  } unfinished{.owner = *this,
               .user = user,
               .path = fmt::format("{}/.copy-{:016x}", path.substr(0, path.rfind('/')), context_.random.next())};
  CO_TRY(const auto file, co_await files.create(user, unfinished.path, {}));

  SqlStatus of_query;
  uint64_t bytes = 0;
  const auto serve_call = [&](wire::Call call) -> Task<Result<Bytes>> {
    if (call.has_write()) {
      bytes += call.write().size();
      CO_TRY_STATUS(co_await file->write(std::move(*call.mutable_write())));
      co_return Bytes();
    }
    SqlResult<Bytes> list = co_await rows();
    if (list) co_return std::move(*list);
    of_query = std::unexpected(std::move(list.error()));
    co_return fail(ErrorCode::closed, "the query has failed");
  };
  wire::Job job;
  job.set_kind(wire::Job::WRITE);
  job.mutable_columns()->Add(columns.begin(), columns.end());
  Result<wire::Outcome> outcome = co_await workers_.run(std::move(job), serve_call);
  CO_TRY_STATUS(of_query);
  CO_TRY_STATUS(outcome);
  CO_TRY_STATUS(status_of(*outcome));
  CO_TRY_STATUS(co_await file->close());
  CO_TRY_STATUS(co_await files.rename(user, unfinished.path, path, true));
  unfinished.path.clear();
  outcome->set_bytes_written(bytes);
  co_return std::move(*outcome);
}

wire::Request request_for(const Entry& table, const std::string& path, const FileAccess::Info& file) {
  wire::Request request;
  request.set_user(table.relation->owner);
  request.set_path(path);
  request.set_file_id(file.id);
  request.set_file_version(file.version);
  request.mutable_job()->set_file_bytes(file.bytes);
  return request;
}

SqlStatus status_of_file(const wire::Outcome& outcome, std::string_view path) {
  SqlStatus status = status_of(outcome);
  // The errors of expressions, class 22, are worded as for any table.
  if (!status && !status.error().state.starts_with("22")) status.error().message.insert(0, fmt::format("{}: ", path));
  return status;
}

}  // namespace asterism::streams::parquet
