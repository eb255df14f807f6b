#include "services/databases/shards/session/routed_session.h"

#include "engine/runtime/timeout.h"
#include "services/databases/shards/session/text_work.h"

namespace asterism::databases::shards {

namespace {

constexpr Duration client_look_pause = 1s, last_words_limit = 10s;
/// What a statement counts for, with its tree.
constexpr size_t tree_bytes_per_text_byte = 16;

Sessions::Client without_stream(Sessions::Client client) {
  client.stream.reset();
  client.first.clear();
  return client;
}

std::unexpected<Error> missing_statement(std::string_view name) {
  return sql_error(state::no_statement, fmt::format("prepared statement \"{}\" does not exist", name));
}

std::unexpected<Error> missing_portal(std::string_view name) {
  return sql_error(state::no_portal, fmt::format("portal \"{}\" does not exist", name));
}

}  // namespace

RoutedSession::RoutedSession(std::shared_ptr<ShardedDatabase> database, const Sessions::Client& client,
                             bool is_for_replicas)
    : database_(std::move(database)),
      user_(is_for_replicas ? "" : client.login.user()),
      client_(database_->context.executor, arrived_),
      shards_(*database_, without_stream(client), is_for_replicas, arrived_, client_) {}

Task<Status> RoutedSession::serve(Sessions::Client& client) {
  Status served = co_await shards_.open_first();
  CO_TRY_STATUS(shards_.link(0)->refusal());
  client_.start(client.stream, client.first);
  // A statement must not keep its locks for a client that has gone.
  const auto is_wanted = [this] { return !has_client_left(); };
  if (served) served = co_await with_timeout_unless(client_look_pause, is_wanted, Instant::never(), serve_requests());
  if (!served && served.error().code != ErrorCode::timeout) {
    client_.add(wire::backend::error, served.error().message);
    (void)co_await with_timeout(last_words_limit, client_.flush());
  }
  client.stream->close();
  co_return Status();
}

bool RoutedSession::has_client_left() const {
  using namespace std::string_view_literals;
  return client_.has_ended() && !client_.unread().ends_with("X\0\0\0\4"sv);
}

/// A login creates the user's role, which a GRANT then needs on all shards.
Task<Status> RoutedSession::introduce_user() {
  constexpr Duration limit = 5s;
  if (database_->context.logins == nullptr || user_.empty()) co_return Status();
  const size_t listed = database_->listed_shards();
  if (std::exchange(database_->introduced_users[user_], listed) == listed) co_return Status();
  const std::string add_role = fmt::format(
      "BEGIN CREATE USER {}; EXCEPTION WHEN duplicate_object OR unique_violation THEN END", in_quotes(user_, '"'));
  for (size_t shard = 1; shard < listed; ++shard)
    if (!co_await database_->ask(shard, "DO " + in_quotes(add_role, '\''), limit))
      database_->introduced_users.erase(user_);
  co_return Status();
}

Task<Status> RoutedSession::serve_requests() {
  CO_TRY_STATUS(co_await introduce_user());
  client_.add(wire::backend::ready, "I");
  while (true) {
    CO_TRY(const wire::Message request, co_await await_request());
    const char type = request.type;
    Bytes body(request.body);
    client_.drop(request);
    if (type == wire::frontend::terminate) co_return co_await client_.flush();
    if (skips_until_sync_ && type != wire::frontend::sync) continue;
    busy_since_ = database_->context.executor.now();
    const bool ends_request =
        type == wire::frontend::query || type == wire::frontend::sync || type == wire::frontend::function_call;
    const Status handled = co_await handle(type, std::move(body));
    if (!handled) CO_TRY_STATUS(co_await report(handled.error()));
    skips_until_sync_ = !handled && !ends_request;
    if (ends_request) CO_TRY_STATUS(co_await end_request());
    busy_since_.reset();
    is_deadlocked_ = false;
    if (client_.is_full() || type == wire::frontend::flush) CO_TRY_STATUS(co_await client_.flush());
    if (has_had_its_turn()) co_await yield_now();
  }
}

/// Meanwhile the first shard may send notifications, or end the session.
Task<Result<wire::Message>> RoutedSession::await_request() {
  while (true) {
    CO_TRY(const std::optional<wire::Message> request, client_.peek());
    if (request) co_return *request;
    if (!client_.out.empty()) {
      CO_TRY_STATUS(co_await client_.flush());
      continue;
    }
    CO_TRY_STATUS(shards_.link(0)->poll(client_));
    if (client_.out.empty()) co_await arrived_.wait();
  }
}

Task<Status> RoutedSession::handle(char type, Bytes body) {
  switch (type) {
    case wire::frontend::query:
      co_return co_await query(body);
    case wire::frontend::parse:
      co_return co_await parse(body);
    case wire::frontend::bind:
      co_return bind(std::move(body));
    case wire::frontend::describe:
      co_return co_await describe(body);
    case wire::frontend::execute:
      co_return co_await execute(body);
    case wire::frontend::close:
      co_return close(body);
    case wire::frontend::function_call:
      co_return refusal("the protocol's function call, as for large objects,", "Use the type bytea.");
    case wire::frontend::sync:
    case wire::frontend::flush:
    // What is left of a COPY that has failed.
    case wire::frontend::copy_data:
    case wire::frontend::copy_done:
    case wire::frontend::copy_fail:
      co_return Status();
    default:
      co_return session_end(state::protocol_violation, fmt::format("invalid frontend message type {}", int{type}));
  }
}

Task<Status> RoutedSession::report(Error error) {
  if (!is_sql_error(error)) co_return fail(std::move(error));
  if (is_deadlocked_ && error_field(error.message, 'C') == state::cancelled)
    error.message = report_body("ERROR", state::deadlock, "deadlock detected",
                                "Transactions wait for each other on several shards.");
  describes_next_ = false;
  CO_TRY_STATUS(co_await shards_.abort());
  client_.add(wire::backend::error, error.message);
  co_return Status();
}

Task<Status> RoutedSession::end_request() {
  using enum SessionShards::Phase;
  if (shards_.phase() == implicit)
    if (const Status committed = co_await shards_.commit(); !committed)
      CO_TRY_STATUS(co_await report(committed.error()));
  if (shards_.phase() == idle) {
    close_portals();
    shards_.end_use();
  }
  client_.add(wire::backend::ready, shards_.phase() == idle ? "I" : shards_.phase() == failed ? "E" : "T");
  co_return co_await client_.flush();
}

Task<void> RoutedSession::end_deadlock() {
  is_deadlocked_ = true;
  return shards_.cancel();
}

Task<Result<std::vector<Statement>>> RoutedSession::parse_text(std::string_view text) {
  auto work = [owned = std::string(text)]() mutable { return parse_statements(std::move(owned)); };
  return work_on_text(database_->context.compute, text.size(), std::move(work));
}

/// Many requests that need no server must not hold the core.
bool RoutedSession::has_had_its_turn() {
  constexpr uint64_t steps_in_turn = 256;
  return ++steps_ % steps_in_turn == 0;
}

/// The router has the client's prepared statements, and the first shard those of PREPARE.
Task<Result<Outcome>> RoutedSession::run(const Call& call) {
  const Control control = call.prepared.control;
  const std::string_view name = call.prepared.statement.root["name"].text();
  if (control == Control::deallocate && !name.empty() && statements_.contains(name)) {
    CO_TRY_STATUS(control_.check_phase(control));
    close_statement(name);
    if (call.describes) client_.add(wire::backend::no_data);
    co_return Outcome{.tag = "DEALLOCATE"};
  }
  CO_TRY(const Outcome outcome, co_await control_.run(call));
  if (control == Control::discard_all || (control == Control::deallocate && name.empty()))
    while (!statements_.empty()) close_statement(std::string(statements_.begin()->first));
  // As in one server, the statement's end tells the client that it has committed.
  if (call.is_last && shards_.phase() == SessionShards::Phase::implicit) CO_TRY_STATUS(co_await shards_.commit());
  co_return outcome;
}

void RoutedSession::complete(const Outcome& outcome) {
  if (outcome.is_suspended)
    client_.add(wire::backend::portal_suspended);
  else if (outcome.tag.empty())
    client_.add(wire::backend::empty_query);
  else
    client_.add(wire::backend::command_complete, outcome.tag + '\0');
}

Task<Status> RoutedSession::query(BytesView body) {
  close_statement("");
  close_portal("");
  CO_TRY(const std::vector<Statement> statements, co_await parse_text(body.substr(0, body.find('\0'))));
  for (const Statement& statement : statements) {
    PreparedStatement prepared(statement);
    CO_TRY(const Outcome outcome, co_await run({.prepared = prepared, .is_last = &statement == &statements.back()}));
    complete(outcome);
    if (client_.is_full()) CO_TRY_STATUS(co_await client_.flush());
    if (has_had_its_turn()) co_await yield_now();
  }
  co_return Status();
}

Status RoutedSession::make_room(size_t bytes) {
  if (statements_.size() + portals_.size() >= kept_max || kept_bytes_ + bytes > kept_bytes_max)
    return sql_error(state::over_limit,
                     fmt::format("a session with shards keeps at most {} statements and portals, of {} bytes", kept_max,
                                 kept_bytes_max));
  kept_bytes_ += bytes;
  return {};
}

Task<Status> RoutedSession::parse(BytesView body) {
  CO_TRY(const ParseRequest request, decode_request<ParseRequest>(body));
  if (request.name.empty()) close_statement("");
  if (statements_.contains(request.name))
    co_return sql_error(state::duplicate_statement,
                        fmt::format("prepared statement \"{}\" already exists", request.name));
  CO_TRY(std::vector<Statement> statements, co_await parse_text(request.text));
  if (statements.size() > 1)
    co_return sql_error(state::syntax, "cannot insert multiple commands into a prepared statement");
  const auto prepared = std::make_shared<PreparedStatement>(std::move(statements[0]));
  CO_TRY_STATUS(control_.check_phase(prepared->control));
  prepared->id = request.name.empty() ? 0 : ++last_id_;
  prepared->types = prepared->inferred = request.types;
  prepared->kept_bytes = body.size() * tree_bytes_per_text_byte;
  // Where a Bind or a Describe follows, the client gets the server's error with that.
  CO_TRY(const wire::Message next, co_await client_.await());
  const bool is_used_next = next.type == wire::frontend::bind || next.type == wire::frontend::describe;
  CO_TRY_STATUS(make_room(prepared->kept_bytes));
  statements_.emplace(request.name, prepared);
  if (!is_used_next && prepared->control == Control::none) {
    const Status checked = co_await execution_.check({.prepared = *prepared}, "N");
    if (!checked) close_statement(request.name);
    CO_TRY_STATUS(checked);
  }
  client_.add(wire::backend::parse_complete);
  co_return Status();
}

Status RoutedSession::bind(Bytes body) {
  TRY(const BindRequest request, decode_request<BindRequest>(body));
  const auto found = statements_.find(request.statement);
  if (found == statements_.end()) return missing_statement(request.statement);
  TRY_STATUS(control_.check_phase(found->second->control));
  std::string name(request.portal);
  if (name.empty()) close_portal(name);
  if (portals_.contains(name))
    return sql_error(state::duplicate_portal, fmt::format("cursor \"{}\" already exists", name));
  // The portal may outlive its statement.
  const size_t bytes = body.size() + (name.empty() ? 0 : found->second->kept_bytes);
  TRY_STATUS(make_room(bytes));
  portals_.emplace(std::move(name), Portal{.prepared = found->second, .bind = std::move(body), .kept_bytes = bytes});
  client_.add(wire::backend::bind_complete);
  return {};
}

/// Only the first shard has the temporary tables, and the ids of types that the client knows.
size_t RoutedSession::describer_of(const PreparedStatement& prepared) const {
  if (prepared.control != Control::cursor) return 0;
  return control_.source_of(prepared.statement.root["portalname"].text()).shard;
}

Task<Status> RoutedSession::describe(BytesView body) {
  CO_TRY(const Subject subject, decode_request<Subject>(body));
  if (subject.kind == Subject::statement) {
    const auto found = statements_.find(subject.name);
    if (found == statements_.end()) co_return missing_statement(subject.name);
    CO_TRY_STATUS(control_.check_phase(found->second->control));
    co_return co_await execution_.check({.prepared = *found->second}, "tTnN", describer_of(*found->second));
  }
  const auto found = portals_.find(subject.name);
  if (found == portals_.end() && subject.name.empty()) co_return missing_portal(subject.name);
  if (found == portals_.end())
    co_return co_await execution_.describe_cursor(subject.name, control_.source_of(subject.name).shard);
  const Portal& portal = found->second;
  CO_TRY(const wire::Message next, co_await client_.await());
  const bool is_executed_next =
      next.type == wire::frontend::execute && next.body.substr(0, next.body.find('\0')) == subject.name;
  describes_next_ = is_executed_next && !portal.source && !portal.tag;
  if (describes_next_) co_return Status();
  CO_TRY(const BindRequest bound, decode_request<BindRequest>(portal.bind));
  co_return co_await execution_.check({.prepared = *portal.prepared, .bind = &bound}, "TnN",
                                      describer_of(*portal.prepared));
}

Task<Status> RoutedSession::execute(BytesView body) {
  CO_TRY(const ExecuteRequest request, decode_request<ExecuteRequest>(body));
  const auto found = portals_.find(request.portal);
  if (found == portals_.end()) co_return missing_portal(request.portal);
  Portal& portal = found->second;
  CO_TRY_STATUS(control_.check_phase(portal.prepared->control));
  Outcome outcome{.tag = portal.tag.value_or("")};
  if (portal.source) {
    CO_TRY(outcome,
           co_await execution_.resume(*portal.source, {.portal = portal.name_on_server, .rows_max = request.rows_max}));
  } else if (!portal.tag) {
    CO_TRY(const BindRequest bound, decode_request<BindRequest>(portal.bind));
    CO_TRY(const wire::Message next, co_await client_.await());
    const bool is_last = next.type == wire::frontend::sync;
    const bool may_suspend = request.rows_max != 0 && portal.prepared->may_return_rows();
    if (may_suspend) portal.name_on_server = fmt::format("asterism {}", ++last_id_);
    CO_TRY(outcome, co_await run({.prepared = *portal.prepared,
                                  .bind = &bound,
                                  .describes = std::exchange(describes_next_, false),
                                  .rows_max = may_suspend ? request.rows_max : 0,
                                  .portal = portal.name_on_server,
                                  .is_last = is_last}));
  }
  complete(outcome);
  if (!portal.name_on_server.empty()) portal.source = outcome.source;
  portal.tag = outcome.tag.starts_with("SELECT") ? "SELECT 0" : outcome.tag;
  const Control control = portal.prepared->control;
  if (control == Control::commit || control == Control::rollback) close_portals();
  co_return Status();
}

Status RoutedSession::close(BytesView body) {
  TRY(const Subject subject, decode_request<Subject>(body));
  if (subject.kind == Subject::statement)
    close_statement(subject.name);
  else
    close_portal(subject.name);
  client_.add(wire::backend::close_complete);
  return {};
}

void RoutedSession::close_statement(std::string_view name) {
  const auto found = statements_.find(name);
  if (found == statements_.end()) return;
  execution_.close(*found->second);
  found->second->id = 0;
  kept_bytes_ -= found->second->kept_bytes;
  statements_.erase(found);
}

void RoutedSession::close_portal(std::string_view name) {
  const auto found = portals_.find(name);
  if (found == portals_.end()) return;
  const Portal& portal = found->second;
  ShardLink* const link = portal.source ? shards_.link(portal.source->shard) : nullptr;
  if (link != nullptr && shards_.phase() != SessionShards::Phase::idle)
    Subject{.kind = Subject::portal, .name = portal.name_on_server}.append_to(link->closes, wire::frontend::close);
  kept_bytes_ -= portal.kept_bytes;
  portals_.erase(found);
}

void RoutedSession::close_portals() {
  while (!portals_.empty()) close_portal(std::string(portals_.begin()->first));
}

}  // namespace asterism::databases::shards
