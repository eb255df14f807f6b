#include "services/databases/server/postmaster.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/runtime/programs.h"
#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/server/scripts.h"
#include "services/databases/settings.h"
#include "services/databases/state/directory.h"
#include "services/databases/state/disk_space.h"

namespace asterism::databases {

/// Of what the node's log repeats of PostgreSQL's.
static constexpr size_t logged_line_bytes_max = 500, logged_lines_per_second = 10, logged_lines_at_once = 100;

/// Servers of the last release read the pg_hba.conf of the base backup from which they were built.
static constexpr FeatureLevel own_hba_feature_level = 20;

ServerPrograms* server_programs(const ServiceContext& context) {
  auto* programs = dynamic_cast<ServerPrograms*>(context.programs);
  return programs != nullptr && programs->is_installed(server_path(context.settings)) ? programs : nullptr;
}

void Postmaster::end(Error cause) {
  if (status_) status_ = fail(std::move(cause));
  group.changed.wake_all();
}

void Postmaster::supervise(Task<Status> task) { tasks_.spawn(end_on_error(std::move(task))); }

Task<void> Postmaster::end_on_error(Task<Status> task) {
  if (const Status outcome = co_await std::move(task); !outcome) end(outcome.error());
}

Task<Status> Postmaster::until(std::function<bool()> condition) {
  while (status_ && !condition()) co_await group.changed.wait();
  co_return status_;
}

void Postmaster::kill() {
  end({ErrorCode::unavailable, "the node stops"});
  tasks_.cancel();
  server_.reset();
  shield_.reset();
}

Task<Status> Postmaster::shield_children() {
  if (shield_ != nullptr) co_return Status();
  CO_TRY(auto shield, launch(script::shield_children));
  CO_TRY(const Bytes line, co_await read(*shield, ProgramOutput::standard));
  if (line.empty()) CO_TRY_STATUS(co_await finish(*shield));
  CO_TRY_STATUS(status_);
  shield_ = std::move(shield);
  co_return Status();
}

std::string Postmaster::in_command() const {
  return fmt::format("{}{}", context.member.cluster.name_of(context.self),
                     group.number == main_number ? "" : " --instance NAME");
}

ProgramOptions Postmaster::options_of(const char* script) const {
  return {.arguments = {"/bin/sh", "-ec", script::enter, "sh", folder_, script},
          .environment = {fmt::format("PROGRAMS={}", context.settings.text(programs_folder)),
                          fmt::format("MAJOR={}", major_version_of(group.known())), "TZ=UTC",
                          fmt::format("PGUSER={}", node_user), fmt::format("PGDATABASE={}", node_database)}};
}

Result<std::unique_ptr<Program>> Postmaster::launch(const char* script, std::vector<std::string> variables) {
  ProgramOptions options = options_of(script);
  options.environment.push_back(fmt::format("PGOPTIONS={}", node_options));
  std::ranges::move(variables, std::back_inserter(options.environment));
  return context.programs->start(options);
}

Task<Status> Postmaster::finish(Program& script) {
  Bytes said;
  while (true) {
    CO_TRY(const Bytes more, co_await read(script, ProgramOutput::error));
    if (more.empty()) break;
    said += more;
    said.erase(0, said.size() - std::min(said.size(), logged_line_bytes_max));
  }
  CO_TRY(const ProgramEnd ending, co_await wait(script));
  if (ending.succeeded()) co_return Status();
  std::ranges::replace(said, '\n', ' ');
  co_return fail(ErrorCode::io, "a program has failed: {}", to_utf8(said));
}

Task<Status> Postmaster::feed_base(Program& script, proto::Base base, std::function<void(uint64_t)> on_progress) {
  Status status;
  for (uint64_t number = 0; number < base.pieces() && status; ++number) {
    if (on_progress) on_progress(number);
    Result<Bytes> piece = read_piece(group.map(), base.id(), number);
    if (!piece)
      status = fail(piece.error());
    else if (!co_await write(script, std::move(*piece)))
      break;  // finish() says why
  }
  script.close_input();
  co_return status;
}

Task<Status> Postmaster::run(const char* script, std::vector<std::string> variables) {
  CO_TRY(const auto program, launch(script, std::move(variables)));
  co_return co_await finish(*program);
}

Task<Result<Bytes>> Postmaster::output_of(const char* script, std::vector<std::string> variables) {
  CO_TRY(const auto program, launch(script, std::move(variables)));
  Bytes output;
  while (true) {
    CO_TRY(const Bytes more, co_await read(*program, ProgramOutput::standard));
    if (more.empty()) break;
    output += more;
  }
  CO_TRY_STATUS(co_await finish(*program));
  co_return output;
}

Task<Status> Postmaster::start() {
  started_with_ = restart_settings(group.known());
  CO_TRY_STATUS(co_await write_settings());
  CO_TRY(server_, programs_.start_server(options_of(script::serve)));
  supervise(follow_log());
  co_return Status();
}

/// The variables of script::configure.
std::vector<std::string> Postmaster::wanted_settings() const {
  const bool has_small_disk = is_small_disk(context.member.log_files.reserve().bytes());
  const bool guards_copies = context.logins != nullptr && context.member.cluster.level() >= own_hba_feature_level;
  return {"SETTINGS=" + settings_file(group.known(), has_small_disk), fmt::format("GUARDS_COPIES={}", guards_copies),
          "DUTY=" + duty_file(duty_) + library_path_line(group.known()) +
              (thrift_.removes_wal ? "wal_recycle = off\n" : "") +
              (thrift_.rests_autovacuum ? "autovacuum = off\n" : "")};
}

Task<Status> Postmaster::write_settings() {
  written_settings_ = wanted_settings();
  return run(script::configure, written_settings_);
}

Task<Status> Postmaster::follow_settings() {
  // Each commit wakes `changed`, which is too often for this comparison.
  constexpr Duration look_pause = 100ms;
  while (true) {
    const bool has_changed = group.has_replica() && wanted_settings() != written_settings_;
    if (has_changed)
      CO_TRY_STATUS(co_await write_settings());
    else
      co_await group.changed.wait();
    co_await sleep_for(look_pause);
  }
}

void Postmaster::set_duty(Duty duty) {
  duty_ = duty;
  group.changed.wake_all();
}

void Postmaster::set_thrift(Thrift thrift) {
  if (std::exchange(thrift_, thrift) != thrift) group.changed.wake_all();
}

bool Postmaster::needs_restart() const {
  return group.has_replica() && restart_settings(group.known()) != started_with_;
}

Task<Status> Postmaster::follow_log() {
  while (true) {
    CO_TRY_STATUS(co_await async<void>([&](auto done) { server_->wait_for_log(std::move(done)); }));
    if (const Status read = read_log(); !read)
      co_return fail(read.error().code, "{}{}", read.error().message, last_words_);
  }
}

static bool has_line_beginning(BytesView text, std::string_view words) {
  return text.starts_with(words) || text.contains(fmt::format("\n{}", words));
}

Status Postmaster::read_log() {
  TRY(const Bytes text, server_->take_log());
  if (text.empty()) return {};
  const uint64_t decodings_before = decodings();
  if (!context.defects.has(defect::ignore_early_commits)) early_commits_.scan(text);
  const bool has_subscription_started = text.contains("logical replication apply worker for subscription");
  subscription_starts_ += has_subscription_started ? 1 : 0;
  if (decodings() != decodings_before || has_subscription_started) group.changed.wake_all();
  if (has_line_beginning(text, "PANIC")) has_panicked_ = true;
  if (has_line_beginning(text, "FATAL:  database locale is incompatible")) lacks_locale_ = true;
  BytesView rest = text;
  while (!rest.empty() && logged_lines_.take(context.executor.now(), logged_lines_per_second, logged_lines_at_once)) {
    const BytesView line = take_until(rest, '\n');
    const std::string words = to_utf8(line.substr(0, logged_line_bytes_max));
    context.log.info("PostgreSQL: {}", words);
    // While it starts, the server refuses connections with a FATAL too.
    if (words.starts_with("PANIC") || (words.starts_with("FATAL") && !words.contains("the database system is")))
      last_words_ = " after " + words;
  }
  return {};
}

Result<uint64_t> Postmaster::early_commits() {
  const auto lives = [this] { return server_->lives() || context.defects.has(defect::trust_dead_postmaster); };
  if (status_ && !(read_log() && lives())) end({ErrorCode::closed, "the server has ended"});
  if (!status_) return fail(status_.error());
  return early_commits_.count();
}

Task<Result<std::unique_ptr<Stream>>> Postmaster::connect() {
  if (!server_) co_return fail(ErrorCode::unavailable, "PostgreSQL does not run");
  auto connected = server_->connect(folder_ + server_socket);
  // A server that ends removes its socket. To callers not_found means a missing database, and they would not try again.
  if (!connected && connected.error().code == ErrorCode::not_found) connected.error().code = ErrorCode::unavailable;
  CO_TRY(auto stream, std::move(connected));
  // A login may wait for a client's lock, but a server that works refuses TLS at once.
  CO_TRY_STATUS(co_await write_all(*stream, wire::encode_start({.code = wire::tls_request_code})));
  const Result<Bytes> answer = co_await with_timeout(patience(), read_some(*stream, 1));
  if (answer && *answer == "N") co_return stream;
  const Error refusal(ErrorCode::unavailable, "PostgreSQL takes no connections");
  if (!answer && answer.error().code == ErrorCode::timeout) end(refusal);
  co_return fail(refusal);
}

Task<Result<std::unique_ptr<Link>>> Postmaster::log_in(Use use, std::string database) {
  CO_TRY(auto stream, co_await connect());
  auto link = std::make_unique<Link>(std::move(stream));
  const wire::StartPacket packet{
      .code = wire::protocol_3_0,
      .parameters = {{"user", node_user},
                     {"database", database.empty() ? node_database : std::string_view(database)},
                     {"replication", use == Use::sql ? "false" : "true"},
                     {"options", node_options},
                     {"client_encoding", "UTF8"},
                     {"application_name", use == Use::synchronous_standby ? synchronous_name : node_user}}};
  CO_TRY_STATUS(co_await link->exchange(wire::encode_start(packet)));
  co_return link;
}

}  // namespace asterism::databases
