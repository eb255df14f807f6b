#include "services/databases/cli/client_programs.h"

#include <charconv>

#include "engine/base/split.h"
#include "engine/runtime/programs.h"
#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/programs.h"
#include "front/command/installation_prefix.h"
#include "front/command/last_name.h"
#include "front/command/printable.h"
#include "front/command/run_task.h"
#include "services/databases/protocol/messages.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

namespace {

/// Of each output of a program, the end is kept.
constexpr size_t kept_output_bytes = 4096, asked_output_bytes_max = 64 << 20;
constexpr int psql_statement_failed = 3;
constexpr std::string_view psql_yes = "asterism: yes", psql_no = "asterism: no";

void keep_end(Bytes& kept, BytesView more, size_t bytes_max) {
  kept += more;
  kept.erase(0, kept.size() - std::min(kept.size(), bytes_max));
}

std::vector<std::string> program_folders() {
  std::vector<std::string> folders;
  std::vector<std::string> prefixes{"/usr"};
  if (std::string own = installation_prefix(); !own.empty() && own != "/usr") prefixes.push_back(std::move(own));
  for (const std::string& prefix : prefixes)
    for (const std::string& version : list_folder(prefix + "/lib/postgresql").value_or(std::vector<std::string>()))
      folders.push_back(fmt::format("{}/lib/postgresql/{}/bin", prefix, version));
  for (const std::string& folder : split_text(environment("PATH").value_or(""), ":"))
    if (folder.starts_with('/')) folders.push_back(folder);
  return folders;
}

Result<std::vector<std::string>> variables_for(const Connection* connection) {
  TRY(const Bytes own, read_file("/proc/self/environ"));
  std::vector<std::string> variables = split_text(own, {"\0", 1});
  std::erase(variables, "");
  if (connection == nullptr) return variables;
  const auto remove = [&](std::string_view start) {
    std::erase_if(variables, [&](const std::string& variable) { return variable.starts_with(start); });
  };
  if (connection->is_cluster) remove("PG");
  if (connection->password.empty()) return variables;
  remove("PGPASSWORD=");
  variables.push_back("PGPASSWORD=" + connection->password);
  return variables;
}

}  // namespace

Tool::Tool(Executor& executor, std::unique_ptr<Program> program, std::string name)
    : program_(std::move(program)), name_(std::move(name)), tasks_(executor) {
  tasks_.spawn(watch());
}

Task<void> Tool::watch() {
  Bytes said;
  while (true) {
    const Result<Bytes> more = co_await asterism::read(*program_, ProgramOutput::error);
    if (!more || more->empty()) break;
    keep_end(said, *more, kept_output_bytes);
  }
  const Result<ProgramEnd> end = co_await wait(*program_);
  if (!end) said = end.error().message;
  if (said.empty()) said = name_ + " has failed without a message";
  const bool is_refusal = end && name_ == "psql" && end->code == psql_statement_failed;
  if (end && end->succeeded())
    outcome_ = Status();
  else
    outcome_ =
        Status(fail(is_refusal ? ErrorCode::invalid_argument : ErrorCode::unavailable, "{}", without_line_end(said)));
  ended_.wake_all();
}

Task<Status> Tool::finish() {
  while (!outcome_) co_await ended_.wait();
  co_return *outcome_;
}

Task<Result<Bytes>> Tool::read() {
  CO_TRY(Bytes bytes, co_await asterism::read(*program_, ProgramOutput::standard));
  if (bytes.empty()) CO_TRY_STATUS(co_await finish());
  co_return bytes;
}

Task<Status> Tool::write(Bytes bytes) {
  const Status written = co_await asterism::write(*program_, std::move(bytes));
  if (!written) CO_TRY_STATUS(co_await finish());
  co_return written;
}

Psql::Psql(Executor& executor, std::unique_ptr<Tool> tool)
    : tool_(std::move(tool)), kept_bytes_(kept_output_bytes), tasks_(executor) {
  tasks_.spawn(follow_output());
}

Task<void> Psql::follow_output() {
  while (reading_) {
    const Result<Bytes> more = co_await tool_->read();
    if (!more)
      reading_ = fail(more.error());
    else if (more->empty())
      reading_ = fail(ErrorCode::closed, "psql has ended early");
    else
      keep_end(output_end_, *more, kept_bytes_);
    changed_.wake_all();
  }
}

Task<Result<bool>> Psql::holds(std::string condition) { return decide("", std::move(condition)); }

Task<Result<Bytes>> Psql::ask(std::string statements) {
  kept_bytes_ = asked_output_bytes_max;
  CO_TRY_STATUS(co_await decide(statements + ";\n", "true"));
  if (output_end_.size() >= kept_bytes_)
    co_return fail(ErrorCode::invalid_argument, "PostgreSQL's answer has more than {} bytes", kept_bytes_);
  co_return Bytes(without_line_end(BytesView(output_end_).substr(0, output_end_.rfind(psql_yes))));
}

Task<Result<bool>> Psql::decide(std::string statements, std::string condition) {
  output_end_.clear();
  CO_TRY_STATUS(co_await send(
      fmt::format("{}SELECT CASE WHEN {} THEN '{}' ELSE '{}' END;\n", statements, condition, psql_yes, psql_no)));
  while (true) {
    const std::string_view output = without_line_end(output_end_);
    if (output.ends_with(psql_yes) || output.ends_with(psql_no)) co_return output.ends_with(psql_yes);
    CO_TRY_STATUS(reading_);
    co_await changed_.wait();
  }
}

Task<Status> Psql::run(std::string statement) {
  CO_TRY_STATUS(co_await send(statement + ";\n"));
  CO_TRY_STATUS(co_await holds("true"));
  co_return Status();
}

Task<Result<bool>> Psql::is_empty() {
  // Users' objects have OIDs from 16384 on. Some hosts install extensions in every database.
  return holds(
      "NOT EXISTS (SELECT FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'v', 'm', 'S', 'f') "
      "AND oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e'))");
}

ClientPrograms::ClientPrograms(RealCore& core) : executor_(&core.executor()), programs_(make_programs(core)) {}

Result<ClientPrograms> ClientPrograms::find(RealCore& core) {
  ClientPrograms found(core);
  for (const std::string& folder : program_folders()) {
    const auto has = [&](const char* name) { return file_exists(fmt::format("{}/{}", folder, name)); };
    if (!has("pg_dump") || !has("pg_restore") || !has("psql")) continue;
    const uint64_t version = run_task(core, found.version_in(folder))->value_or(0);
    if (version <= found.major_version_) continue;
    found.major_version_ = version;
    found.folder_ = folder;
  }
  if (found.folder_.empty())
    return fail(ErrorCode::unavailable, "psql, pg_dump and pg_restore are missing: install postgresql-client");
  return found;
}

/// The program prints "pg_dump (PostgreSQL) 15.4".
Task<Result<uint64_t>> ClientPrograms::version_in(std::string folder) {
  CO_TRY(const auto tool, start({folder + "/pg_dump", "--version"}));
  CO_TRY(const Bytes line, co_await tool->read());
  const size_t digits = std::min(line.size(), line.find_first_of("0123456789"));
  uint64_t version = 0;
  std::from_chars(line.data() + digits, line.data() + line.size(), version);
  co_return version;
}

Result<std::unique_ptr<Tool>> ClientPrograms::start(std::vector<std::string> arguments, const Connection* connection) {
  std::string name = last_name(arguments[0]);
  if (!arguments[0].starts_with('/')) arguments[0] = path_of(name);
  if (connection != nullptr) arguments.insert(arguments.end(), {"--no-password", connection->argument()});
  ProgramOptions options{.arguments = std::move(arguments)};
  TRY(options.environment, variables_for(connection));
  TRY(options.directory, absolute_path("."));
  TRY(auto program, programs_->start(options));
  return std::make_unique<Tool>(*executor_, std::move(program), std::move(name));
}

Task<Result<std::unique_ptr<Psql>>> ClientPrograms::connect(Connection connection) {
  CO_TRY(auto tool, start({"psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--set=ON_ERROR_STOP=1"},
                          &connection));
  auto session = std::make_unique<Psql>(*executor_, std::move(tool));
  CO_TRY_STATUS(co_await session->run("SET standard_conforming_strings = on"));
  co_return session;
}

Task<Result<std::unique_ptr<Psql>>> ClientPrograms::connect_or_create(Connection connection, bool& created) {
  Result<std::unique_ptr<Psql>> existing = co_await connect(connection);
  if (existing) co_return existing;
  const Result<std::unique_ptr<Psql>> server = co_await connect(connection.to(common_name));
  if (!server) co_return existing;
  CO_TRY(const bool exists, co_await (*server)->holds(fmt::format("{} IN (SELECT datname FROM pg_database)",
                                                                  in_quotes(connection.database, '\''))));
  if (exists) co_return existing;
  CO_TRY_STATUS(co_await (*server)->run("CREATE DATABASE " + in_quotes(connection.database, '"')));
  created = true;
  co_return co_await connect(connection);
}

}  // namespace asterism::databases
