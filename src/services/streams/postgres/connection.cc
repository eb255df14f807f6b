#include "services/streams/postgres/connection.h"

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "front/clients/pipeline.h"
#include "services/streams/postgres/inbox.h"
#include "services/streams/postgres/messages.h"
#include "services/streams/postgres/parameters.h"
#include "services/streams/postgres/start_up.h"

namespace asterism::streams::postgres {

namespace {

/// Statements wait while the client has not taken so many bytes.
constexpr size_t backlog_bytes_wanted = 256 << 10;
/// Further notices are dropped, since they cannot wait.
constexpr size_t notice_backlog_bytes_max = 4 << 20;
/// A client may send its last statements and hang up. They run for so long, and a last answer waits for so long.
constexpr Duration farewell_limit = 1s;
/// Between two tries of a role that is over its limit of requests.
constexpr Duration throttle_pause = 10ms;

SqlResult<Row> decode_values(const std::vector<uint32_t>& oids, const BindRequest& bind, const Zone& zone) {
  if (bind.parameters.size() != oids.size())
    return sql_error(sqlstate::protocol_violation,
                     "bind message supplies {} parameters, but prepared statement \"{}\" requires {}",
                     bind.parameters.size(), bind.statement, oids.size());
  Row values(oids.size());
  for (size_t i = 0; i < oids.size(); ++i) {
    TRY(const bool is_binary, is_binary_format(bind.parameters[i].format));
    if (!bind.parameters[i].value) continue;
    TRY(values[i], decode_parameter(oids[i], is_binary, *bind.parameters[i].value, &zone));
  }
  return values;
}

/// All that a computation touches.
struct BindWork {
  Bytes body;
  BindRequest message{};  // points into the body
  std::vector<uint32_t> oids{};
  Zone zone{};
  Row values{};

  SqlStatus decode() {
    TRY(values, decode_values(oids, message, zone));
    return {};
  }
};

SqlError zone_warning(std::string_view zone) {
  SqlError warning(sqlstate::warning, fmt::format(R"(time zone "{}" is not known: this session uses UTC)",
                                                  cut_utf8(to_utf8(zone), session::setting_bytes_max)));
  warning.hint = "Dates, date_trunc() and times without an offset are those of UTC.";
  return warning;
}

/// Random, so that a request to cancel that reaches another machine finds no session there.
CancelKey new_cancel_key(const Shared& shared) {
  while (true) {
    const auto process_id = static_cast<uint32_t>(shared.context.random.between(1, INT32_MAX));
    if (!shared.cancellable.contains(process_id))
      return {.process_id = process_id, .secret = static_cast<uint32_t>(secret_number(shared.context))};
  }
}

class Connection final : session::Client {
 public:
  Connection(Shared& shared, Pipeline& pipeline, const Greeted& greeted, CancelKey key)
      : shared_(shared),
        pipeline_(pipeline),
        key_(key),
        inbox_(*greeted.input, shared.sessions.memory, shared.context.large_requests),
        session_(shared.sessions, *this, greeted.identity),
        output_held_(&shared.sessions.memory),
        reading_(shared.context.executor) {
    shared_.cancellable[key_.process_id] = {.secret = key_.secret, .session = &session_};
  }
  ~Connection() { shared_.cancellable.erase(key_.process_id); }

  Task<void> run(const Greeted& greeted) {
    reading_.spawn(read());
    SqlStatus serving = welcome(greeted);
    while (serving && !has_terminated_) serving = co_await serve_message();
    // This state stands for a connection that has ended.
    if (!serving && serving.error().state != sqlstate::cannot_connect_now)
      append_report(out(), Severity::fatal, serving.error());
  }

 private:
  Bytes& out() { return pipeline_.output(); }
  Instant now() const { return shared_.context.executor.now(); }

  Task<void> read() {
    co_await inbox_.fill();
    co_await sleep_for(farewell_limit);
    pipeline_.close();
    // Again and again, because a cancellation between two statements has no effect.
    while (true) {
      session_.cancel();
      co_await sleep_for(farewell_limit);
    }
  }

  SqlStatus welcome(const Greeted& greeted) {
    append_authentication(out(), Authentication::ok);
    std::optional<std::string> ignored_zone;
    for (const auto& [name, value] : greeted.settings) {
      const SqlStatus accepted = session_.settings().start_with(name, value);
      if (accepted) continue;
      // Drivers send their machine's zone unasked, so a refusal would lock them out.
      if (folded(name) != "timezone") return accepted;
      ignored_zone = value;
    }
    report_settings();
    if (ignored_zone) session_.requester().notify(zone_warning(*ignored_zone));
    {
      MessageWriter message(out(), backend::key_data);
      message.u32_be(key_.process_id);
      message.u32_be(key_.secret);
    }
    say_ready();
    return {};
  }

  void report_settings() {
    const auto& values = session_.settings().values();
    if (values == reported_) return;
    for (const std::string_view name : session::reported_settings()) {
      const std::string key = folded(name);
      if (reported_ != nullptr && reported_->at(key) == values->at(key)) continue;
      MessageWriter message(out(), backend::parameter_status);
      message.text(name);
      message.text(values->at(key));
    }
    reported_ = values;
  }

  void say_ready() {
    using State = session::Transaction::State;
    report_settings();
    const std::optional<State> state = session_.transaction_state();
    const char* in_transaction = state == State::failed ? "E" : "T";
    append_message(out(), backend::ready, state ? in_transaction : "I");
    pipeline_.flush();
  }

  /// Errors: the connection has ended; out_of_memory.
  Task<SqlStatus> wait_for_room() {
    if (pipeline_.full()) {
      pipeline_.flush();
      CO_TRY_STATUS(session::hold(output_held_, pipeline_.backlog()));
      while (pipeline_.full()) co_await pipeline_.progress();
    }
    output_held_.set(0);
    if (pipeline_.closed()) co_return fail(ErrorCode::closed, "the connection has ended");
    co_return SqlStatus();
  }

  /// An error ends the connection.
  Task<SqlStatus> serve_message() {
    CO_TRY_STATUS(co_await wait_for_room());
    CO_TRY(Inbox::Received message, co_await inbox_.take());
    const LargeRequests::Claim claim = message.claim.take();
    const char type = message.type;
    has_terminated_ = type == frontend::terminate;
    // A client goes on sending the data of a COPY until it reads of its failure.
    const bool is_of_copy = type == frontend::copy_data || type == frontend::copy_done || type == frontend::copy_fail;
    if (has_terminated_ || is_of_copy || (skips_to_sync_ && type != frontend::sync)) co_return SqlStatus();
    const bool is_request = type == frontend::query || type == frontend::execute;
    if (is_request) CO_TRY_STATUS(co_await admit());

    const Instant began = now();
    waits_on_purpose_ = false;
    std::optional<Task<SqlStatus>> task = handle(std::move(message));
    if (!task) co_return sql_error(sqlstate::protocol_violation, "invalid frontend message type {:d}", type);
    const SqlStatus status = co_await std::move(*task);
    if (is_request || !status)
      shared_.context.traffic.count(waits_on_purpose_ ? std::nullopt : std::optional(now() - began), !status);
    if (is_request && !waits_on_purpose_) shared_.context.executor.meter().note_request("statement", now() - began);
    if (!status) {
      append_report(out(), Severity::error, status.error());
      session_.fail();
      pipeline_.flush();
    }
    const bool ends_cycle = type == frontend::query || type == frontend::sync || type == frontend::function_call;
    skips_to_sync_ = !status && !ends_cycle;
    if (ends_cycle) say_ready();
    co_return SqlStatus();
  }

  /// Delays the statements of a role that is over its limit: refusing a COMMIT would lose its transaction.
  Task<SqlStatus> admit() override {
    const std::optional<Principal>& role = session_.requester().role;
    if (!role) co_return SqlStatus();
    while (!shared_.limits.take(role->role(), now())) co_await sleep_for(throttle_pause);
    if (role->rights().login) co_return SqlStatus();
    co_return sql_error(sqlstate::invalid_authorization_specification, "role \"{}\" is not permitted to log in",
                        role->role());
  }

  /// None for an unknown type.
  std::optional<Task<SqlStatus>> handle(Inbox::Received message) {
    switch (message.type) {
      case frontend::query:
        return on_query(std::move(message.body));
      case frontend::parse:
        return session_.supervise(on_parse(std::move(message.body)));
      case frontend::bind:
        return session_.supervise(on_bind(std::move(message.body)));
      case frontend::execute:
        return on_execute(std::move(message.body));
      case frontend::describe:
        return finished(on_describe(message.body));
      case frontend::close:
        return finished(on_close(message.body));
      case frontend::sync:
        return session_.finish();
      case frontend::flush:
        pipeline_.flush();
        return finished(SqlStatus());
      case frontend::function_call:
        return finished(SqlStatus(sql_error(sqlstate::feature_not_supported, "FunctionCall is not supported")));
      default:
        return std::nullopt;
    }
  }

  Task<SqlStatus> on_query(Bytes body) {
    CO_TRY(const std::string_view text, decode_text(body));
    body.resize(text.size());
    co_return co_await session_.run(std::move(body));
  }

  Task<SqlStatus> on_parse(Bytes body) {
    CO_TRY(ParseRequest parse, decode_request<ParseRequest>(body));
    CO_TRY_STATUS(co_await session_.prepare(std::string(parse.name), std::string(parse.text), std::move(parse.types)));
    append_message(out(), backend::parse_complete);
    co_return SqlStatus();
  }

  Task<SqlStatus> on_bind(Bytes body) {
    const auto work = std::make_shared<BindWork>(BindWork{.body = std::move(body)});
    CO_TRY(work->message, decode_request<BindRequest>(work->body));
    CO_TRY(const auto prepared, session_.find_statement(std::string(work->message.statement)));
    work->oids = prepared->parameter_oids;
    work->zone = SessionFacts{.settings = session_.settings().values().get()}.zone();
    const auto job = [work] { return work->decode(); };
    std::optional<SqlStatus> decoded;
    if (work->body.size() <= session::small_input_bytes_max) decoded = co_await session::try_on_core(job);
    if (!decoded) decoded = co_await session::compute(shared_.sessions, job);
    CO_TRY_STATUS(std::move(*decoded));
    const std::string name(work->message.portal);
    CO_TRY_STATUS(co_await session_.open_portal(name, prepared, std::move(work->values)));
    CO_TRY(const auto portal, session_.find_portal(name));
    if (portal->columns) {
      CO_TRY(portal->is_binary, formats_for(work->message, portal->columns->size()));
    }
    append_message(out(), backend::bind_complete);
    co_return SqlStatus();
  }

  Task<SqlStatus> on_execute(Bytes body) {
    CO_TRY(const ExecuteRequest execute, decode_request<ExecuteRequest>(body));
    CO_TRY(const auto portal, session_.find_portal(std::string(execute.portal)));
    session::Session::Execution execution;
    if (static_cast<int32_t>(execute.rows_max) > 0) execution.rows_max = execute.rows_max;
    // The client gets no answer before its next message, so it does not wait for one.
    if (portal->is_write()) execution.is_last = co_await inbox_.next_type() == frontend::sync;
    CO_TRY(const std::optional<std::string> tag, co_await session_.execute(portal, execution));
    if (tag)
      complete(*tag);
    else
      append_message(out(), backend::portal_suspended);
    co_return SqlStatus();
  }

  SqlStatus on_describe(BytesView body) {
    TRY(const Subject target, decode_request<Subject>(body));
    if (target.kind == Subject::portal) {
      TRY(const auto portal, session_.find_portal(std::string(target.name)));
      describe_result(portal->columns, portal->is_binary);
      return {};
    }
    TRY(const auto prepared, session_.find_statement(std::string(target.name)));
    append_parameter_description(out(), prepared->parameter_oids);
    describe_result(prepared->columns, {});
    return {};
  }

  void describe_result(const std::optional<Columns>& columns, const std::vector<bool>& is_binary) {
    if (columns)
      append_row_description(out(), *columns, is_binary);
    else
      append_message(out(), backend::no_data);
  }

  SqlStatus on_close(BytesView body) {
    TRY(const Subject target, decode_request<Subject>(body));
    if (target.kind == Subject::portal)
      session_.close_portal(std::string(target.name));
    else
      session_.close_statement(std::string(target.name));
    append_message(out(), backend::close_complete);
    return {};
  }

  void notify(const SqlError& notice) override {
    if (pipeline_.backlog() > notice_backlog_bytes_max) return;
    append_report(out(), notice.state == sqlstate::notice ? Severity::notice : Severity::warning, notice);
    pipeline_.flush();
  }

  void describe(const Columns& columns) override { append_row_description(out(), columns, {}); }

  void complete(const std::string& tag) override {
    if (tag.empty()) return append_message(out(), backend::empty_query);
    MessageWriter(out(), backend::command_complete).text(tag);
  }

  Task<SqlStatus> take_rows(const session::Portal& portal, session::Rows rows) override {
    waits_on_purpose_ = waits_on_purpose_ || portal.is_feed();
    const Zone zone = portal.binding->facts.zone();
    for (const Row& row : rows) {
      if (pipeline_.full() || pipeline_.closed()) CO_TRY_STATUS(co_await wait_for_room());
      append_data_row(out(), *portal.columns, portal.is_binary, row, &zone);
    }
    if (portal.is_feed()) pipeline_.flush();
    co_return SqlStatus();
  }

  SqlStatus begin_copy(Copy direction, bool is_binary, size_t columns) override {
    waits_on_purpose_ = true;
    append_copy_response(out(), direction == Copy::in ? backend::copy_in : backend::copy_out, is_binary, columns);
    pipeline_.flush();
    return {};
  }

  Task<SqlStatus> take_copy_data(Bytes data) override {
    CO_TRY_STATUS(co_await wait_for_room());
    append_message(out(), backend::copy_data, data);
    pipeline_.flush();
    co_return SqlStatus();
  }

  void end_copy_out() override { append_message(out(), backend::copy_done); }

  Task<SqlResult<std::optional<Bytes>>> next_copy_data() override {
    while (true) {
      CO_TRY(Inbox::Received message, co_await inbox_.take());
      if (message.type == frontend::copy_data) co_return std::move(message.body);
      if (message.type == frontend::copy_done) co_return std::nullopt;
      if (message.type == frontend::copy_fail)
        co_return sql_error(sqlstate::query_canceled, "COPY from stdin failed: {}",
                            decode_text(message.body).value_or(""));
      // Drivers send these behind each Execute, without knowing that it is a COPY.
      if (message.type != frontend::flush && message.type != frontend::sync)
        co_return sql_error(sqlstate::protocol_violation, "unexpected message type {:d} during COPY from stdin",
                            message.type);
    }
  }

  Shared& shared_;
  Pipeline& pipeline_;
  const CancelKey key_;
  Inbox inbox_;
  session::Session session_;
  std::shared_ptr<const session::SettingValues> reported_;
  MemoryShare::Hold output_held_;
  bool skips_to_sync_ = false;     // a message of the extended protocol has failed
  bool waits_on_purpose_ = false;  // the running request is a feed or a COPY, whose time says nothing
  bool has_terminated_ = false;
  TaskGroup reading_;
};

}  // namespace

Task<void> serve_connection(Shared& shared, std::unique_ptr<Stream> stream) {
  Result<Greeted> greeted = co_await with_timeout(start_up_limit, start_up(shared, std::move(stream)));
  if (!greeted) co_return;
  Pipeline pipeline(
      shared.context.executor, std::move(greeted->stream),
      {.in_order = false, .backlog_bytes_max = backlog_bytes_wanted, .spare_buffers = &shared.spare_buffers});
  {
    const CancelKey key = new_cancel_key(shared);
    greeted->identity.process_id = static_cast<int32_t>(key.process_id);
    Connection connection(shared, pipeline, *greeted, key);
    co_await connection.run(*greeted);
  }
  (void)co_await with_timeout(farewell_limit, as_result(pipeline.finish()));
}

}  // namespace asterism::streams::postgres
