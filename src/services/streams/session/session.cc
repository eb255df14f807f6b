// A session's statements and portals, from their text to their last row.
#include "services/streams/session/session.h"

#include <algorithm>

#include "services/streams/types/described_types.h"

namespace asterism::streams::session {

namespace {

std::unexpected<SqlError> transaction_is_aborted() {
  return sql_error(sqlstate::in_failed_sql_transaction,
                   "current transaction is aborted, commands ignored until end of transaction block");
}

bool may_follow_failure(const Statement& bound) {
  using Kind = statement::Transaction::Kind;
  const auto* command = std::get_if<statement::Transaction>(&bound);
  if (command == nullptr) return std::holds_alternative<statement::Empty>(bound);
  return command->kind == Kind::commit || command->kind == Kind::rollback || command->kind == Kind::rollback_to;
}

SqlStatus check_same_types(const std::optional<Columns>& described, const std::optional<Columns>& now) {
  if (!described || (now && std::ranges::equal(*described, *now, {}, &Column::type, &Column::type))) return {};
  return sql_error(sqlstate::feature_not_supported, "cached plan must not change result type");
}

SqlResult<Parameters> declared_parameters(const std::vector<uint32_t>& oids) {
  Parameters parameters;
  for (const uint32_t oid : oids) {
    const std::optional<Type> type = oid == 0 ? Type::unknown : type_of_oid(oid);
    if (!type)
      return sql_error(sqlstate::feature_not_supported, "the type of parameter ${} (oid {}) is not supported",
                       parameters.types.size() + 1, oid);
    parameters.types.push_back(*type);
  }
  return parameters;
}

uint64_t memory_of_columns(const std::optional<Columns>& columns) {
  return columns ? columns->size() * (sizeof(Column) + name_bytes_max) : 0;
}

Task<SqlStatus> parse_into(std::shared_ptr<const Script>& script, Context& context, std::string text) {
  CO_TRY(script, co_await parse_script(context, std::move(text)));
  co_return SqlStatus();
}

class Wake final : public Ready {
 public:
  explicit Wake(WaitQueue& queue) : queue_(queue) {}

 private:
  void run() override { queue_.wake_all(); }
  WaitQueue& queue_;
};

}  // namespace

Session::Session(Context& context, Client& client, Identity identity)
    : context_(context),
      client_(client),
      identity_(std::move(identity)),
      settings_(identity_.user, !identity_.role || identity_.role->rights().superuser),
      requester_{.role = identity_.role,
                 .notify =
                     [this](const SqlError& notice) {
                       if (settings_.shows(notice)) client_.notify(notice);
                     },
                 .progress = identity_.progress} {}

Transaction& Session::transaction() {
  if (!transaction_) transaction_.emplace(context_, settings_);
  return *transaction_;
}

std::optional<Transaction::State> Session::transaction_state() const {
  return transaction_ ? std::optional(transaction_->state) : std::nullopt;
}

Task<SqlStatus> Session::supervise(Task<SqlStatus> work) {
  interruption_ = {};
  is_committing_ = false;
  running_.reset();
  Timer timeout(context_.executor), recheck(context_.executor);
  if (const Duration limit = settings_.statement_timeout(); limit > 0s) {
    deadline_ = context_.executor.now() + limit;
    timeout.arm(deadline_, [this] { interrupt("statement timeout"); });
  }
  Wake ended(supervisor_);
  Task<SqlStatus> running = std::move(work);
  running.start(context_.executor, ended);
  SqlStatus permitted;
  while (!running.done() && (is_committing_ || (interruption_.empty() && permitted.has_value()))) {
    if (identity_.role) recheck.arm(context_.executor.now() + permission_recheck, [this] { supervisor_.wake_all(); });
    co_await supervisor_.wait();
    if (!running.done() && !running_.expired()) permitted = check_still_permitted(running_.lock()->statement);
  }
  deadline_ = Instant::never();
  if (running.done()) co_return running.take();
  CO_TRY_STATUS(permitted);
  co_return sql_error(sqlstate::query_canceled, "canceling statement due to {}", interruption_);
}

void Session::interrupt(std::string_view cause) {
  interruption_ = cause;
  supervisor_.wake_all();
}

Task<SqlStatus> Session::run(std::string text) {
  statements_.erase("");
  portals_.erase("");
  std::shared_ptr<const Script> script;
  CO_TRY_STATUS(co_await supervise(parse_into(script, context_, std::move(text))));
  for (size_t place = 0; place < script->statements.size(); ++place) {
    if (place > 0) CO_TRY_STATUS(co_await client_.admit());
    std::string tag;
    CO_TRY_STATUS(co_await supervise(run_statement(script, place, tag)));
    client_.complete(tag);
  }
  co_return SqlStatus();
}

Task<SqlStatus> Session::run_statement(std::shared_ptr<const Script> script, size_t place, std::string& tag) {
  if (place > 0) co_await yield_now();
  const bool is_last = place + 1 == script->statements.size();
  Portal portal(context_);
  portal.script = script;
  CO_TRY_STATUS(co_await bind_portal(portal, script->statements[place], {.values = Row()}));
  CO_TRY_STATUS(co_await start(portal, is_last));
  if (portal.columns) client_.describe(*portal.columns);
  std::optional<std::string> completed;
  CO_TRY_STATUS(co_await advance(portal, {}, completed));
  tag = std::move(*completed);
  // The last tag tells the client that the changes are durable.
  if (is_last) CO_TRY_STATUS(co_await finish());
  co_return SqlStatus();
}

Task<SqlResult<std::shared_ptr<const Binding>>> Session::bind(const Script& script,
                                                              std::shared_ptr<const Syntax> syntax,
                                                              Parameters parameters) {
  Binding wanted{.syntax = std::move(syntax),
                 .parameters = std::move(parameters),
                 .facts = {.now = transaction().began,
                           .user = identity_.user,
                           .database = identity_.database,
                           .process_id = identity_.process_id},
                 .settings = settings_.values()};
  auto binding = co_await bind_statement(context_, requester_, script, std::move(wanted));
  if (transaction().state != Transaction::State::failed) co_return binding;
  if (!binding || !may_follow_failure((*binding)->statement)) co_return transaction_is_aborted();
  co_return binding;
}

Task<SqlStatus> Session::bind_portal(Portal& portal, std::shared_ptr<const Syntax> syntax, Parameters parameters) {
  CO_TRY(portal.binding, co_await bind(*portal.script, std::move(syntax), std::move(parameters)));
  std::optional<Columns> columns = columns_of(portal.binding->statement);
  if (portal.is_described) CO_TRY_STATUS(check_same_types(portal.columns, columns));
  portal.columns = std::move(columns);
  running_ = portal.binding;
  co_return hold(portal.held, sizeof(Portal) + portal.binding->bytes + memory_of_columns(portal.columns));
}

std::optional<Columns> Session::columns_of(const Statement& bound) const {
  if (const auto* query = std::get_if<statement::Select>(&bound);
      query != nullptr && !query->copy && query->parquet_path.empty())
    return query->query.columns;
  if (const auto* feed = std::get_if<statement::Follow>(&bound); feed != nullptr && !feed->copy) return feed->columns;
  if (const auto* change = std::get_if<statement::Write>(&bound); change != nullptr && !change->returning.empty())
    return change->returning;
  if (std::holds_alternative<statement::Explain>(bound)) return Columns{{.name = "QUERY PLAN"}};
  if (const auto* shown = std::get_if<statement::Show>(&bound)) {
    if (shown->name == "all") return Columns{{.name = "name"}, {.name = "setting"}};
    return Columns{{.name = setting_title(shown->name)}};
  }
  const auto* fetched = std::get_if<statement::Fetch>(&bound);
  if (fetched == nullptr || !portals_.contains(fetched->cursor)) return std::nullopt;
  return portals_.at(fetched->cursor)->columns;
}

Task<SqlStatus> Session::prepare(std::string name, std::string text, std::vector<uint32_t> parameter_oids) {
  if (name.empty()) statements_.erase("");
  if (statements_.contains(name))
    co_return sql_error(sqlstate::duplicate_prepared_statement, "prepared statement \"{}\" already exists", name);
  if (statements_.size() >= statements_max)
    co_return sql_error(sqlstate::program_limit_exceeded, "a session has at most {} prepared statements",
                        statements_max);
  if (!name.empty() && context_.memory.is_at_limit()) co_return node_lacks_memory();
  auto prepared = std::make_shared<Prepared>(context_);
  CO_TRY(prepared->script, co_await parse_script(context_, std::move(text)));
  const Script& script = *prepared->script;
  if (script.statements.size() > 1)
    co_return sql_error(sqlstate::syntax_error, "cannot insert multiple commands into a prepared statement");
  if (script.takes_oids) parameter_oids = {oid_array_oid};
  CO_TRY(Parameters declared, declared_parameters(parameter_oids));
  CO_TRY(auto binding, co_await bind(script, script.statements[0], std::move(declared)));

  prepared->parameters = binding->parameters;
  prepared->columns = columns_of(binding->statement);
  parameter_oids.resize(binding->parameters.types.size());
  for (size_t i = 0; i < parameter_oids.size(); ++i) {
    if (parameter_oids[i] != 0 && parameter_oids[i] != oid_of(Type::unknown)) continue;
    parameter_oids[i] = oid_of(binding->parameters.types[i]);
  }
  release_binding(script, std::move(binding));
  CO_TRY_STATUS(hold(prepared->held, parameter_oids.size() * sizeof(uint64_t) + memory_of_columns(prepared->columns)));
  prepared->parameter_oids = std::move(parameter_oids);
  statements_[name] = std::move(prepared);
  co_return SqlStatus();
}

Task<SqlStatus> Session::open_portal(std::string name, std::shared_ptr<const Prepared> prepared, Row values) {
  ASSERT(values.size() == prepared->parameters.types.size());
  if (name.empty()) portals_.erase("");
  auto portal = std::make_shared<Portal>(context_);
  portal->script = prepared->script;
  portal->columns = prepared->columns;
  portal->is_described = true;
  Parameters parameters = prepared->parameters;
  parameters.values = std::move(values);
  CO_TRY_STATUS(co_await bind_portal(*portal, prepared->script->statements[0], std::move(parameters)));
  co_return add_portal(name, std::move(portal));
}

SqlStatus Session::add_portal(const std::string& name, std::shared_ptr<Portal> portal) {
  if (portals_.contains(name)) return sql_error(sqlstate::duplicate_cursor, "cursor \"{}\" already exists", name);
  if (portals_.size() >= portals_max)
    return sql_error(sqlstate::program_limit_exceeded, "a session has at most {} portals and cursors", portals_max);
  if (!name.empty() && context_.memory.is_at_limit()) return node_lacks_memory();
  portals_[name] = std::move(portal);
  return {};
}

SqlResult<std::shared_ptr<const Prepared>> Session::find_statement(const std::string& name) const {
  if (const auto found = statements_.find(name); found != statements_.end()) return found->second;
  return sql_error(sqlstate::invalid_sql_statement_name, "prepared statement \"{}\" does not exist", name);
}

SqlResult<std::shared_ptr<Portal>> Session::find_portal(const std::string& name) const {
  const auto found = portals_.find(name);
  if (found == portals_.end()) return sql_error(sqlstate::invalid_cursor_name, "cursor \"{}\" does not exist", name);
  if (found->second->state == Portal::State::running)
    return sql_error(sqlstate::object_not_in_prerequisite_state, "portal \"{}\" cannot be run", name);
  return found->second;
}

Task<SqlResult<std::optional<std::string>>> Session::execute(std::shared_ptr<Portal> portal, Execution execution) {
  if (transaction().state == Transaction::State::failed && !may_follow_failure(portal->binding->statement))
    co_return transaction_is_aborted();
  std::optional<std::string> tag;
  CO_TRY_STATUS(co_await supervise(advance(*portal, execution, tag)));
  co_return tag;
}

/// Performs the statement, up to where its rows can be sent.
Task<SqlStatus> Session::start(Portal& portal, bool is_last) {
  portal.state = Portal::State::running;
  // What its names mean depends on the schemas and relations that exist.
  if (is_definition(portal.binding->statement)) {
    CO_TRY_STATUS(co_await context_.database.sync());
    if (portal.binding->schema.lock() != context_.database.schema(requester_))
      CO_TRY_STATUS(co_await bind_portal(portal, portal.binding->syntax, portal.binding->parameters));
  }
  SqlStatus status = co_await perform(portal, is_last);
  // A statement that has a tag has begun to take effect, or to talk to the client.
  if (!status && status.error().state == sqlstate::undefined_table && portal.tag.empty()) {
    CO_TRY_STATUS(co_await context_.database.sync());
    CO_TRY_STATUS(co_await bind_portal(portal, portal.binding->syntax, portal.binding->parameters));
    status = co_await perform(portal, is_last);
  }
  if (status) portal.state = Portal::State::suspended;
  co_return status;
}

Task<SqlStatus> Session::advance(Portal& portal, Execution execution, std::optional<std::string>& tag) {
  running_ = portal.binding;
  if (portal.state == Portal::State::ready) CO_TRY_STATUS(co_await start(portal, execution.is_last));
  CO_TRY(const uint64_t count, co_await send_rows(portal, execution.rows_max));
  if (portal.state == Portal::State::done)
    tag = portal.tag_counts_rows ? fmt::format("{} {}", portal.tag, count) : portal.tag;
  co_return SqlStatus();
}

/// No row leaves after a permission was taken away.
Task<SqlResult<Rows>> Session::next_rows(Portal& portal, uint64_t rows_max) {
  CO_TRY(Rows rows, co_await portal.rows->next(rows_max));
  // A write that has committed must not report a failure.
  if (!rows.empty() && !is_committing_) CO_TRY_STATUS(check_still_permitted(portal.binding->statement));
  co_return rows;
}

Task<SqlResult<uint64_t>> Session::send_rows(Portal& portal, std::optional<uint64_t> rows_max) {
  portal.state = Portal::State::running;
  uint64_t count = 0;
  for (size_t batches = 0; portal.rows != nullptr; ++batches) {
    if (rows_max && (count == *rows_max || (count > 0 && portal.is_feed()))) {
      portal.state = Portal::State::suspended;
      co_return count;
    }
    CO_TRY(Rows rows, co_await next_rows(portal, rows_max.value_or(UINT64_MAX) - count));
    if (rows.empty()) break;
    if (batches > 0) co_await yield_now();
    count += rows.size();
    CO_TRY_STATUS(co_await client_.take_rows(portal, std::move(rows)));
  }
  portal.rows.reset();
  portal.state = Portal::State::done;
  co_return count;
}

}  // namespace asterism::streams::session
