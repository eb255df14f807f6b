#include "services/databases/cli/following_import.h"

#include <boost/json.hpp>
#include <ranges>

#include "engine/runtime/real/files.h"
#include "engine/runtime/real/process.h"
#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/run_task.h"
#include "services/databases/changes/source_passwords.h"
#include "services/databases/sql_files.h"

namespace asterism::databases {

namespace {

using logical::SubscriptionStep;

constexpr Duration following_patience = 60s, reconnect_pause = 500ms;
/// The source counts as quiet when it has taken no write for so long.
constexpr Duration source_quiet_time = 1s;
constexpr Duration following_json_every = 1s, following_line_every = 5s;

/// psql's variables have what libpq has found in the environment and in service files.
constexpr const char* own_connection_sql = "SELECT to_json(ARRAY[:'HOST', :'PORT', :'DBNAME', :'USER']::text[])";

std::string release_advice(std::string_view name) {
  return fmt::format("SELECT pg_drop_replication_slot('{}'); {};", name, logical::unpublish(name));
}

std::string user_password(const Connection& source, const LoginPlace& place) {
  if (!source.password.empty()) return source.password;
  if (std::string given = environment("PGPASSWORD").value_or(""); !given.empty()) return given;
  const std::string path = environment("PGPASSFILE").value_or(environment("HOME").value_or("") + "/.pgpass");
  return password_in_file(read_file(path).value_or(""), place);
}

}  // namespace

FollowingImport::FollowingImport(Parts parts)
    : parts_(std::move(parts)),
      copy_(parts_.core.executor(), {.name = name_,
                                     .source = [this](std::string text) { return ask(source_, std::move(text)); },
                                     .target = [this](std::string text) { return ask(draft_, std::move(text)); },
                                     .subscription = [this](SubscriptionStep step) { return ask_nodes(step); }}) {
  // Otherwise a source that has vanished would be noticed after hours.
  source_.connection.add("connect_timeout", "10");
  source_.connection.add("keepalives_idle", "30");
  source_.connection.add("keepalives_interval", "3");
  source_.connection.add("tcp_user_timeout", "60000");
}

Task<Result<Bytes>> FollowingImport::ask(Session& session, std::string text) {
  // A call that is destroyed takes its psql along, which may still be busy.
  std::unique_ptr<Psql> psql = std::move(session.psql);
  const auto ask_once = [&]() -> Task<Result<Bytes>> {
    if (!psql) {
      CO_TRY(psql, co_await parts_.programs.connect(session.connection));
    }
    co_return co_await psql->ask(text);
  };
  for (std::optional<Instant> deadline;; co_await sleep_for(reconnect_pause)) {
    Result<Bytes> answer = co_await ask_once();
    if (answer) {
      session.psql = std::move(psql);
      session.has_worked = true;
      co_return answer;
    }
    psql.reset();
    const Instant now = parts_.core.clock().now();
    if (!deadline) deadline = now + following_patience;
    const bool may_pass = session.has_worked || session.connection.is_cluster;
    if (!may_pass || answer.error().code == ErrorCode::invalid_argument || now > *deadline) co_return answer;
  }
}

Task<Result<Bytes>> FollowingImport::ask_nodes(SubscriptionStep step) {
  constexpr const char* actions[] = {"create", "enable", "show", "drop"};
  RouteCall call{.path = fmt::format("/databases/subscription/{}", actions[std::to_underlying(step)]),
                 .body = {{"database", name_}},
                 .repeatable = true,
                 .patience = following_patience};
  if (step == SubscriptionStep::create) call.body["source"] = for_nodes_.text;
  // A new primary lacks it.
  if (step == SubscriptionStep::create || step == SubscriptionStep::enable) call.body["password"] = for_nodes_.password;
  CO_TRY(const boost::json::object answer, co_await parts_.routes.call(std::move(call)));
  co_return exact_text_member(answer, "answer");
}

Task<Status> FollowingImport::inspect() {
  // Shows whether the nodes let this user subscribe. The draft does not exist yet.
  const Result<boost::json::object> allowed =
      co_await parts_.routes.call({.path = "/databases/subscription/show", .body = {{"database", name_}}});
  if (!allowed && allowed.error().code != ErrorCode::not_found) co_return fail(allowed.error());
  CO_TRY_STATUS(co_await describe_source());
  CO_TRY_STATUS(co_await warn_of_leftovers());
  co_return co_await copy_.inspect();
}

Task<Status> FollowingImport::describe_source() {
  CO_TRY(const Bytes answer, co_await ask(source_, own_connection_sql));
  CO_TRY(const TextRow found, logical::parse_texts(answer, 4));
  const LoginPlace place{.host = found[0], .port = found[1], .database = found[2], .user = found[3]};
  for_nodes_ = source_.connection;
  for_nodes_.password = user_password(parts_.source, place);
  for_nodes_.add("host", place.host);
  for_nodes_.add("port", place.port);
  for_nodes_.add("dbname", place.database);
  for_nodes_.add("user", place.user);
  for (const auto& [name, variable] : {std::pair{"sslmode", "PGSSLMODE"},
                                       {"sslrootcert", "PGSSLROOTCERT"},
                                       {"sslcert", "PGSSLCERT"},
                                       {"sslkey", "PGSSLKEY"},
                                       {"channel_binding", "PGCHANNELBINDING"}}) {
    const std::optional<std::string> value = environment(variable);
    if (value && !parts_.source.text.contains(fmt::format("{}=", name))) for_nodes_.add(name, *value);
  }
  for_nodes_.add("passfile", password_file_of(name_));
  for_nodes_.add("application_name", name_);
  co_return Status();
}

Task<Status> FollowingImport::warn_of_leftovers() {
  CO_TRY(const Bytes names, co_await ask(source_, sql::other_imports));
  for (const auto word : std::views::split(names, ' ')) {
    const std::string_view name(word);
    print_error(
        fmt::format("another import follows this source, or was killed. To remove what it has left, run "
                    "asterism db drop {}, and then at the source: {}",
                    name, release_advice(name)));
  }
  co_return Status();
}

Status FollowingImport::run(Signals& signals) {
  const Status interrupted = fail(ErrorCode::closed, "interrupted");
  TaskGroup showing(parts_.core.executor());
  showing.spawn(keep_showing());
  const auto await = [&](Task<Status> task, const bool& ends) {
    const std::optional<Status> outcome = run_task(parts_.core, std::move(task), &ends);
    bar_.clear();
    return outcome;
  };
  has_published_ = true;
  TRY_STATUS(await(copy_.start(), signals.any).value_or(interrupted));
  state_ = State::following;
  if (!parts_.json)
    print_line("Following. To switch: stop the source's writers, press Ctrl-C, and then start them at the target");
  TRY_STATUS(await(follow(), signals.any).value_or(Status()));
  if (signals.aborts) return interrupted;
  state_ = State::switching;
  TRY_STATUS(await(switch_over(), signals.aborts).value_or(interrupted));
  draft_.psql.reset();
  conclude();
  return {};
}

/// Ends only with an error.
Task<Status> FollowingImport::follow() {
  while (true) {
    CO_TRY_STATUS(co_await copy_.look());
    co_await sleep_for(LogicalCopy::look_pause);
  }
}

Task<Status> FollowingImport::switch_over() {
  CO_TRY(LogicalCopy::Moment earlier, co_await copy_.present_moment());
  while (true) {
    co_await sleep_for(source_quiet_time);
    CO_TRY(LogicalCopy::Moment later, co_await copy_.present_moment());
    if (later == earlier && later.open_writers == 0) {
      const Status compared = co_await copy_.compare();
      CO_TRY(later, co_await copy_.present_moment());
      // A write during the comparison voids its outcome.
      if (later == earlier) co_return compared ? co_await copy_.finish() : compared;
    }
    has_seen_late_writes_ = true;
    earlier = std::move(later);
  }
}

void FollowingImport::release_source(Signals& signals) {
  if (!has_published_) return;
  signals = {};
  const RunSql at_source = [this](std::string text) { return ask(source_, std::move(text)); };
  const Status released = run_task(parts_.core, unpublish_copy(at_source, name_), &signals.any)
                              .value_or(fail(ErrorCode::closed, "interrupted"));
  if (released) return;
  print_error(fmt::format("a replication slot is left at the source, and keeps its WAL: {}\nRun there: {}",
                          released.error().message, release_advice(name_)));
}

std::string FollowingImport::progress_words() const {
  const LogicalCopy::Progress& progress = copy_.progress();
  if (state_ == State::copying && progress.copied_bytes == 0)
    return "waiting for the source's open transactions, and subscribing";
  if (state_ == State::copying)
    return fmt::format("{} of {} copied; the copy has {}, and the source's tables have {}", progress.ready_tables,
                       plural(progress.tables, "table"), byte_words(progress.copied_bytes), byte_words(progress.bytes));
  return fmt::format(
      "{:.1f} s behind, {} of WAL{}{}", static_cast<double>(progress.lag / 1ms) / 1000, byte_words(progress.lag_bytes),
      progress.has_failed_over ? "; the cluster has failed over, so the switch compares all tables" : "",
      has_seen_late_writes_ ? "; the source still takes writes: stop them, or press Ctrl-C to give up" : "");
}

Task<void> FollowingImport::keep_showing() {
  constexpr const char* states[] = {"copying", "following", "switching"};
  const Duration line_every = parts_.json ? following_json_every : following_line_every;
  for (Instant next_line_at = parts_.core.clock().now();; co_await sleep_for(show_every)) {
    const char* state = states[std::to_underlying(state_)];
    const std::string words = fmt::format("{}: {}", state, progress_words());
    bar_.show(-1, words);
    if (bar_.shown() || parts_.core.clock().now() < next_line_at) continue;
    next_line_at = parts_.core.clock().now() + line_every;
    const LogicalCopy::Progress& progress = copy_.progress();
    const boost::json::object facts{{"state", state},
                                    {"lag_ms", progress.lag / 1ms},
                                    {"lag_bytes", progress.lag_bytes},
                                    {"tables", progress.tables},
                                    {"copied_tables", progress.ready_tables},
                                    {"has_late_writes", has_seen_late_writes_}};
    print_line(parts_.json ? boost::json::serialize(facts) : words);
  }
}

void FollowingImport::conclude() {
  const LogicalCopy::Progress& progress = copy_.progress();
  if (parts_.json)
    return print_line(boost::json::serialize(boost::json::object{
        {"state", "ended"}, {"tables", progress.tables}, {"compared_tables", progress.compared_tables}}));
  print_line("The target has caught up, and the source has taken no write in the last second");
  print_line(fmt::format("The rows of {} of {} were compared, and agree", progress.compared_tables,
                         plural(progress.tables, "table")));
}

}  // namespace asterism::databases
