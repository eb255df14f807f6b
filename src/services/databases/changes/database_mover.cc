#include "services/databases/changes/database_mover.h"

#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

static constexpr Duration step_call_limit = 15s, sessions_end_limit = 30s, sessions_poll = 20ms, run_look_pause = 200ms;

Task<Status> attempt_step(Groups& groups, Change change, std::function<Task<Status>(Directory)> work) {
  DirectoryCommand command;
  *command.mutable_attempt() = change;
  CO_TRY(const Directory begun, co_await groups.propose(command, step_call_limit));
  const Status outcome = co_await work(begun);
  if (!outcome && outcome.error().code == ErrorCode::wrong_epoch) co_return outcome;
  *command.mutable_finish() = begun.change();
  command.mutable_finish()->set_error(outcome ? "" : to_utf8(outcome.error().message));
  CO_TRY_STATUS(co_await groups.propose(command, step_call_limit));
  co_return Status();
}

static Task<Status> end_database_sessions(Catalog& catalog, std::string database) {
  const std::string text = fmt::format(
      "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE datname = {}", in_quotes(database, '\''));
  while (true) {
    CO_TRY(const Bytes left, co_await catalog.run(text));
    if (left == "0") co_return Status();
    co_await sleep_for(sessions_poll);
  }
}

/// For a restore to a time within the copy. An empty name removes the mark.
static std::string mark_unfinished(std::string_view database) {
  return fmt::format("COMMENT ON DATABASE {} IS {}", node_database, in_quotes(database, '\''));
}

DatabaseMover::DatabaseMover(const ServiceContext& context, Groups& groups, Servers& servers, Sessions& sessions)
    : context_(context), groups_(groups), servers_(servers), sessions_(sessions), worker_(context.executor) {
  context.member.rpc.handle(method::do_step, [this](RpcRequest call) { return finished(start_step(call.payload)); });
}

/// The directory's leader asks again and again until the step has ended.
Result<Bytes> DatabaseMover::start_step(BytesView request) {
  TRY(const Change change, parse_message<Change>(request));
  TRY(auto run, servers_.serving_as(acting_instance(change).value_or(instances_max), Report::PRIMARY));
  if (worker_.size() > 0 && change.id() == current_.id() && change.step() == current_.step()) return Bytes();
  worker_.cancel();
  current_ = change;
  worker_.spawn(run_step(std::move(run), change));
  return Bytes();
}

Task<void> DatabaseMover::run_step(std::shared_ptr<ServerRun> run, Change change) {
  const auto work = [&](Directory directory) -> Task<Status> {
    if (!co_await run->primary.note_directory(directory.epoch()))
      co_return fail(ErrorCode::wrong_epoch, "the primary has changed");
    const Status outcome = co_await do_step(*run, std::move(directory));
    // The outcome counts only if the group has it, and this server worked as the primary until its end.
    if (!co_await run->catalog.run("SELECT") || !co_await run->primary.admit_answers())
      co_return fail(ErrorCode::wrong_epoch, "the primary has changed");
    co_return outcome;
  };
  const auto is_running = [&] { return run->server.status().has_value(); };
  (void)co_await with_timeout_unless(run_look_pause, is_running, Instant::never(), attempt_step(groups_, change, work));
}

Task<Status> DatabaseMover::do_step(ServerRun& run, Directory directory) {
  const Change& change = directory.change();
  if (change.step() == Change::PAUSE) co_return co_await pause(run, directory);
  // Also before the copy, since an earlier attempt may have left a part.
  CO_TRY_STATUS(co_await run.catalog.drop_database(change.name()));
  if (change.step() == Change::COPY) {
    CO_TRY_STATUS(co_await run.catalog.run(mark_unfinished(change.name())));
    // The copied roles would count as those of a time with logins.
    CO_TRY_STATUS(co_await run.common_role.prepare());
    CO_TRY_STATUS(co_await copy(run, change));
  }
  CO_TRY_STATUS(co_await run.catalog.run(Catalog::note_databases + mark_unfinished("")));
  co_return Status();
}

Task<Status> DatabaseMover::pause(ServerRun& run, const Directory& directory) {
  const Change& change = directory.change();
  // Later steps drop a database of this name on the target.
  CO_TRY(const bool is_taken,
         co_await has_database(context_.member, groups_.instance(change.target()), change.name(), step_call_limit));
  if (is_taken)
    co_return fail(ErrorCode::already_exists, "the instance {} has another database of this name",
                   name_of_instance(directory, change.target()));
  if (context_.defects.has(defect::move_with_sessions)) co_return Status();
  run.paused_database = change.name();
  run.paused_epoch = directory.epoch();
  const Status ended = co_await with_timeout(sessions_end_limit, end_database_sessions(run.catalog, change.name()));
  if (!ended) co_return fail(ErrorCode::unavailable, "its sessions did not end: {}", ended.error().message);
  // The copy would lack them.
  CO_TRY(const Bytes prepared,
         co_await run.catalog.run(fmt::format("SELECT 1 FROM pg_prepared_xacts WHERE database = {} LIMIT 1",
                                              in_quotes(change.name(), '\''))));
  if (!prepared.empty())
    co_return fail(ErrorCode::invalid_argument, "it has prepared transactions: commit them or roll them back");
  co_return Status();
}

Task<Status> DatabaseMover::copy(ServerRun& run, const Change& change) {
  CO_TRY(const auto listener, run.server.listen(source_socket));
  TaskGroup serving(context_.executor);
  serving.spawn(serve_dumps(*listener, change.source()));
  CO_TRY(const Instance source, co_await groups_.instance(change.source()).fetch(step_call_limit));
  const std::vector<std::string> variables{"DATABASE=" + change.name(),
                                           fmt::format("SOURCE_MAJOR={}", major_version_of(source))};
  co_return co_await run.server.run(script::copy, variables);
}

/// The script connects once at a time.
Task<void> DatabaseMover::serve_dumps(Listener& listener, uint32_t source) {
  while (auto stream = co_await accept(listener)) (void)co_await relay_dump(std::move(*stream), source);
}

Task<Status> DatabaseMover::relay_dump(std::shared_ptr<Stream> stream, uint32_t source) {
  Sessions::Client client{.stream = std::move(stream), .deadline = context_.executor.now() + step_call_limit};
  client.login.set_instance(source);
  client.login.set_is_of_node(true);
  // The start-up packet passes as the session's first bytes.
  CO_TRY(const NodeId primary, co_await groups_.instance(source).find_primary(step_call_limit));
  co_return co_await sessions_.relay(client, primary);
}

}  // namespace asterism::databases
