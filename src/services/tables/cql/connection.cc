#include "services/tables/cql/connection.h"

#include <bit>
#include <charconv>
#include <utility>

#include "engine/base/ascii.h"
#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "services/tables/cql/system_tables.h"

namespace asterism::cql {

using wire::CqlErrorCode;

namespace {

constexpr size_t read_bytes_least = 4 << 10, read_bytes_most = 256 << 10;
constexpr uint32_t requests_in_turn = 64;  // of one connection, before the others get theirs
// So many reads go through the stages of a request together (next_stage): enough for the code to pay, few enough that
// the client has answers to work on while the next go through. Writes gain more by sharing a sync, all that came.
constexpr uint32_t requests_in_stage = 16, stages = 3;
constexpr uint32_t refused_most = 8;      // of what was read at once, without a pause
constexpr Duration refused_turn = 500us;  // for each connection that was refused more
// How long a client that made an error may take to read about it, and how much of what it still sends is thrown away.
constexpr Duration part_time = 500ms;
constexpr size_t part_bytes_max = 4 << 20;
// Of a request before its client has logged in.
constexpr uint32_t stranger_body_size_max = 64 << 10;
constexpr size_t driver_text_bytes_max = 128;
constexpr const char* authenticator_name = "org.apache.cassandra.auth.PasswordAuthenticator";

wire::Supported supported() {
  return {{{"CQL_VERSION", {std::string(cql_version)}},
           {"COMPRESSION", {"lz4", "snappy"}},
           {"PROTOCOL_VERSIONS", {"3/v3", "4/v4", "5/v5"}}}};
}

uint8_t event_bit(wire::EventType type) { return static_cast<uint8_t>(1u << static_cast<unsigned>(type)); }

wire::EventType type_of(const wire::Event& event) {
  constexpr wire::EventType types[] = {wire::EventType::topology_change, wire::EventType::status_change,
                                       wire::EventType::schema_change};
  return types[event.change.index()];
}

/// The message of SASL PLAIN (RFC 4616): [authzid] 0 authcid 0 passwd.
struct PlainCredentials {
  std::string name, password;
};
std::optional<PlainCredentials> decode_plain(BytesView token) {
  const size_t first = token.find('\0');
  const size_t second = first == BytesView::npos ? first : token.find('\0', first + 1);
  if (second == BytesView::npos) return std::nullopt;
  const BytesView acts_for = token.substr(0, first), name = token.substr(first + 1, second - first - 1);
  // Acting as another user is not supported.
  if (name.empty() || (!acts_for.empty() && acts_for != name)) return std::nullopt;
  return PlainCredentials{std::string(name), std::string(token.substr(second + 1))};
}

}  // namespace

Connection::Connection(CqlServer& server, std::unique_ptr<Stream> stream)
    : server_(server),
      decoder_({wire::Direction::request, wire::max_version, server.options_.body_size_max}),
      close_timer_(server.executor_),
      pipeline_(server.executor_, std::move(stream),
                {.in_order = false,
                 .requests_max = server.options_.pipeline_max,
                 .bytes_max = server.options_.request_bytes_max,
                 .backlog_bytes_max = server.options_.backlog_bytes_max,
                 .backlog_time_max = server.options_.backlog_time_max,
                 .backlog_bytes_hard_max = server.options_.backlog_bytes_hard_max,
                 .frame = [this](Bytes envelopes) { return frame(std::move(envelopes)); },
                 .bytes_sent = &server.counters_.bytes_sent,
                 .spare_buffers = &server.spare_buffers_}) {
  if (!server.access_.required) return;
  decoder_.set_body_size_max(stranger_body_size_max);
  close_timer_.arm(server.executor_.now() + server.options_.login_time_max, [this] { pipeline_.close(); });
}

ClientInfo Connection::info() const {
  return {.address = pipeline_.stream().remote_address(),
          .stage = state_ == State::starting ? "established"
                   : state_ == State::ready  ? "ready"
                                             : "authenticating",
          .version = version_,
          .driver_name = driver_name_,
          .driver_version = driver_version_,
          .keyspace = keyspace_,
          .user = principal_ ? principal_->role() : "",
          .requests = requests_taken_};
}

bool Connection::full() const {
  return !pipeline_.closed() && pipeline_.backlog() >= server_.options_.backlog_bytes_max;
}

bool Connection::has_room() const {
  if (pipeline_.full()) return false;
  const size_t running = pipeline_.running();
  return running == 0 || pipeline_.backlog() + (running + 1) * answer_bytes_ < server_.options_.backlog_bytes_max;
}

Task<void> Connection::run() {
  co_await read_requests();
  pipeline_.close();
  if (!pipeline_.dropped()) co_return;
  ++server_.counters_.connections_dropped;
  server_.log_.warning("closed {}: it does not read its answers", pipeline_.stream().remote_address().to_string());
}

Task<void> Connection::read_requests() {
  size_t read_bytes = read_bytes_least;
  while (!pipeline_.closed()) {
    if (!arriving_.set(decoder_.held_bytes())) co_await arriving_.wait();
    auto bytes = co_await read(pipeline_.stream(), read_bytes);
    if (!bytes || bytes->empty()) co_return;
    server_.counters_.bytes_received += bytes->size();
    // Most connections are idle, and a read under way may hold its buffer.
    read_bytes = bytes->size() == read_bytes ? std::min(2 * read_bytes, read_bytes_most) : read_bytes_least;
    if (parting_) continue;
    decoder_.feed(*bytes);
    Bytes().swap(*bytes);
    look_ahead();
    for (uint32_t taken = 1; !pipeline_.closed() && !parting_; ++taken) {
      if (taken % requests_in_turn == 0) co_await pause();
      if (latest_reads_ && taken % requests_in_stage == 0)
        for (uint32_t stage = 0; stage < stages; ++stage) co_await next_stage();
      while (!has_room() && !pipeline_.closed()) co_await pipeline_.progress();
      auto envelope = decoder_.next();
      if (envelope && !*envelope) break;
      look_ahead();
      if (envelope ? take(std::move(**envelope)) : take_error(envelope.error())) continue;
      co_await part();
      co_return;
    }
    if (refused_ >= refused_most) co_await pause();
    refused_ = 0;
  }
}

/// While the request at hand runs, the processor fetches what the next one's statement needs.
void Connection::look_ahead() {
  const BytesView id = wire::peek_statement_id(decoder_.unread());
  if (id.empty() || id == next_statement_) return;
  // What is not known may be of any length: it is not kept.
  if (server_.prepared_.prefetch(id)) next_statement_ = id;
}

/// Yields. A connection that keeps exceeding the limit is paused: rejecting its requests would use most of the core.
Task<void> Connection::pause() {
  if (std::exchange(refused_, 0) < refused_most) {
    co_await yield_now();
    co_return;
  }
  server_.next_refused_turn_ = std::max(server_.next_refused_turn_, server_.executor_.now()) + refused_turn;
  co_await sleep_until(server_.next_refused_turn_);
}

Task<void> Connection::part() {
  dismiss();
  while (pipeline_.backlog() > 0 && !pipeline_.closed()) co_await pipeline_.progress();
  // Closing while the client still sends would make its system drop what it has not read yet.
  for (size_t left = part_bytes_max; !pipeline_.closed();) {
    auto bytes = co_await read(pipeline_.stream(), read_bytes_least);
    if (!bytes || bytes->empty() || bytes->size() > left) co_return;
    left -= bytes->size();
  }
}

bool Connection::take_error(const Error& error) {
  const auto& header = decoder_.failed_header();
  if (!version_) version_ = header.version;
  send_error(CqlErrorCode::protocol_error, error.message, header.stream);
  return error.code == ErrorCode::too_large;
}

bool Connection::take(wire::Envelope&& envelope) {
  const wire::EnvelopeHeader header = envelope.header;
  if (version_.value_or(header.version) != header.version) {
    const int now = static_cast<int>(header.version), before = static_cast<int>(*version_);
    send_error(CqlErrorCode::protocol_error,
               fmt::format("Invalid message version. Got {}/v{} but previous messages on this connection had version "
                           "{}/v{}",
                           now, now, before, before),
               header.stream);
    return false;
  }
  version_ = header.version;
  auto work = std::make_unique<Work>(std::move(envelope), arriving_);
  if (!work->request) {
    send_error(CqlErrorCode::protocol_error, work->request.error().message, header.stream);
    return true;
  }
  ++server_.counters_.requests[header.opcode];
  ++requests_taken_;
  if (!check_state(*work)) return true;
  const auto& message = work->request->message;
  if (std::holds_alternative<wire::Options>(message)) {
    send(supported(), header.stream);
  } else if (auto* startup = std::get_if<wire::Startup>(&message)) {
    start_up(*startup, header.stream);
  } else if (auto* response = std::get_if<wire::AuthResponse>(&message)) {
    authenticate(*response, header.stream);
  } else if (auto* registration = std::get_if<wire::Register>(&message)) {
    for (auto type : registration->events) events_ |= event_bit(type);
    send(wire::Ready{}, header.stream);
  } else {
    start(std::move(work));
  }
  return true;
}

bool Connection::check_state(const Work& work) {
  const auto& message = work.request->message;
  State wanted = State::ready;
  if (std::holds_alternative<wire::Startup>(message)) wanted = State::starting;
  if (std::holds_alternative<wire::AuthResponse>(message)) wanted = State::authenticating;
  if (state_ == wanted || std::holds_alternative<wire::Options>(message)) return true;
  static constexpr std::string_view expected[] = {"STARTUP or OPTIONS", "AUTH_RESPONSE or OPTIONS",
                                                  "nothing before the login is decided",
                                                  "a request: the connection has been started"};
  send_error(CqlErrorCode::protocol_error,
             fmt::format("Unexpected message {}, expecting {}", to_string(work.envelope.header.opcode),
                         expected[static_cast<size_t>(state_)]),
             work.envelope.header.stream);
  return false;
}

void Connection::start_up(const wire::Startup& startup, int16_t stream) {
  auto wanted = startup.find("CQL_VERSION");
  if (!wanted) return send_error(CqlErrorCode::protocol_error, "Missing value CQL_VERSION in STARTUP message", stream);
  // As Cassandra has it: drivers announce 3.0.0 as well as 4.0.0 and speak the CQL that the server offers.
  unsigned major = 0;
  std::from_chars(wanted->data(), wanted->data() + wanted->size(), major);
  if (major < 3)
    return send_error(CqlErrorCode::protocol_error,
                      fmt::format("CQL version {} is not supported by the binary protocol (supported version are >= "
                                  "3.0.0)",
                                  *wanted),
                      stream);
  auto compression = wire::Compression::none;
  if (auto name = startup.find("COMPRESSION"); name && !name->empty()) {
    if (equals_folded(*name, "lz4")) compression = wire::Compression::lz4;
    if (equals_folded(*name, "snappy")) compression = wire::Compression::snappy;
    if (compression == wire::Compression::none)
      return send_error(CqlErrorCode::protocol_error, fmt::format("Unknown compression algorithm: {}", *name), stream);
    if (compression == wire::Compression::snappy && version_ == wire::Version::v5)
      return send_error(CqlErrorCode::protocol_error, "Snappy compression is not supported in protocol V5", stream);
  }
  driver_name_ = to_utf8(startup.find("DRIVER_NAME").value_or("").substr(0, driver_text_bytes_max));
  driver_version_ = to_utf8(startup.find("DRIVER_VERSION").value_or("").substr(0, driver_text_bytes_max));
  if (server_.access_.required) {
    state_ = State::authenticating;
    send(wire::Authenticate{authenticator_name}, stream);
  } else {
    state_ = State::ready;
    send(wire::Ready{}, stream);
  }
  // What was answered so far travels bare.
  pipeline_.frame_output();
  if (*version_ == wire::Version::v5) {
    decoder_.enable_segments(compression);
    encoder_.enable_segments(compression);
  } else {
    decoder_.set_compression(compression);
    encoder_.set_compression(compression);
  }
}

void Connection::authenticate(const wire::AuthResponse& response, int16_t stream) {
  auto credentials = decode_plain(response.token.value_or(BytesView()));
  if (!credentials) {
    send_error(CqlErrorCode::bad_credentials, "The credentials are not those of SASL PLAIN", stream);
    return dismiss();
  }
  state_ = State::logging_in;
  pipeline_.spawn(log_in(std::move(credentials->name), std::move(credentials->password), stream));
}

Task<void> Connection::log_in(std::string name, std::string password, int16_t stream) {
  Status outcome = co_await server_.access_.authenticator.log_in(
      name, std::move(password), pipeline_.stream().remote_address(), [this] { return pipeline_.closed(); });
  if (pipeline_.closed()) co_return;
  if (!outcome) {
    const bool wrong = outcome.error().code == ErrorCode::unauthorized;
    send_error(wrong ? CqlErrorCode::bad_credentials : CqlErrorCode::overloaded, outcome.error().message, stream);
    co_return dismiss();
  }
  state_ = State::ready;
  if (!parting_) close_timer_.cancel();
  decoder_.set_body_size_max(server_.options_.body_size_max);
  principal_.emplace(server_.access_.state, std::move(name));
  send(wire::AuthSuccess{}, stream);
}

void Connection::dismiss() {
  parting_ = true;
  close_timer_.arm(server_.executor_.now() + part_time, [this] { pipeline_.close(); });
}

void Connection::start(std::unique_ptr<Work> work) {
  const int16_t stream = work->envelope.header.stream;
  if (server_.refusing_)
    return send_error(CqlErrorCode::is_bootstrapping, "This node is about to stop: ask another one", stream);
  if (principal_ && server_.access_.limits &&
      !server_.access_.limits->take(principal_->role(), server_.executor_.now()))
    return send_error(CqlErrorCode::overloaded,
                      fmt::format("{} has made too many requests: try again later", principal_->role()), stream);
  uint64_t& bytes_open = server_.counters_.request_bytes_open;
  const size_t bytes = work->counted_bytes();
  const bool too_much = bytes_open > 0 && bytes_open + bytes > server_.options_.node_request_bytes_max;
  if (too_much || !server_.admission_.admit(static_cast<uint32_t>(pipeline_.running()))) {
    ++refused_;
    return send_error(CqlErrorCode::overloaded, "Too many requests are under way on this node", stream);
  }
  bytes_open += bytes;
  Pipeline::Ticket ticket = pipeline_.admit(work->envelope.body.size());
  pipeline_.spawn(run_request(std::move(work), std::move(ticket)));
}

Task<void> Connection::run_request(std::unique_ptr<Work> work, Pipeline::Ticket ticket) {
  const int16_t stream = work->envelope.header.stream;
  auto& message = work->request->message;
  // has_room() guessed what the requests before this one would answer.
  while (full()) co_await pipeline_.progress();
  Ran ran{.begun = server_.executor_.now(), .is_large = work->envelope.body.size() >= large_request_bytes};
  if (work->request->tracing) ran.trace = begin_trace(message);
  bool statement = true;
  if (pipeline_.closed()) {
    statement = false;  // The client is gone, and the statement has not begun.
  } else if (auto* query = std::get_if<wire::Query>(&message)) {
    co_await run_query(*query, stream, ran);
  } else if (auto* execute = std::get_if<wire::Execute>(&message)) {
    co_await run_execute(*execute, stream, ran);
  } else if (auto* batch = std::get_if<wire::Batch>(&message)) {
    co_await run_batch(*batch, stream, ran);
  } else {
    statement = false;
    co_await run_prepare(std::get<wire::Prepare>(message), stream, ran);
  }
  if (ran.trace) end_trace(*ran.trace, message);
  auto& counters = server_.counters_;
  const Instant ended = server_.executor_.now();
  if (statement) {
    StatementCounters& of_kind = counters.statements[static_cast<size_t>(ran.kind)];
    of_kind.time.record(ended - ran.begun);
    if (ran.failed) ++of_kind.failed;
    if (ended - ran.begun >= LoopMeter::slow_request_least) [[unlikely]]
      server_.executor_.meter().note_request(to_string(ran.kind), ended - ran.begun);
  }
  latest_reads_ = ran.kind == StatementKind::read;
  server_.admission_.done();
  counters.request_bytes_open -= work->counted_bytes();
  ticket.answered();
}

[[gnu::noinline]] std::unique_ptr<Trace> Connection::begin_trace(const wire::RequestMessage& request) {
  std::unique_ptr<Trace> trace = server_.traces_.begin();
  trace_options(*trace, request);
  return trace;
}

[[gnu::noinline]] void Connection::end_trace(const Trace& trace, const wire::RequestMessage& request) {
  server_.traces_.keep(trace, {.role = principal_ ? principal_->role() : "",
                               .client_host = pipeline_.stream().remote_address().host,
                               .request = traced_request_name(request)});
}

void Connection::send_event(const wire::Event& event) {
  if (pipeline_.closed() || (events_ & event_bit(type_of(event))) == 0) return;
  ++server_.counters_.events_sent;
  send(event, -1);
}

void Connection::send_error(CqlErrorCode code, std::string text, int16_t stream) {
  send(wire::ErrorResponse{code, std::move(text), {}}, stream);
}

void Connection::send(wire::ResponseMessage message, int16_t stream, wire::ResponseExtras extras) {
  if (pipeline_.closed()) return;
  if (auto* error = std::get_if<wire::ErrorResponse>(&message)) ++server_.counters_.errors[error->code];
  const wire::Response response{std::move(message), std::move(extras)};
  auto status = wire::encode_response(response, version(), stream, pipeline_.output());
  if (!status) return send_error(CqlErrorCode::server_error, status.error().to_string(), stream);
  pipeline_.flush();
}

void Connection::send_done(int16_t stream) {
  if (pipeline_.closed()) return;
  wire::encode_void_result(version(), stream, pipeline_.output());
  pipeline_.flush();
}

void Connection::send_envelope(Bytes envelope) {
  if (pipeline_.closed()) return;
  answer_bytes_ = std::max(envelope.size(), (7 * answer_bytes_ + envelope.size()) / 8);
  if (Bytes& out = pipeline_.output(); out.empty() && out.capacity() < envelope.size())
    out = std::move(envelope);
  else
    out.append(envelope);
  pipeline_.flush();
}

Bytes Connection::frame(Bytes envelopes) {
  if (encoder_.passthrough()) return envelopes;
  Bytes framed;
  encoder_.encode(envelopes, framed);
  return framed;
}

}  // namespace asterism::cql
