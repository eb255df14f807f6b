#include "services/streams/postgres/start_up.h"

#include "engine/base/digest.h"
#include "engine/ports/tls_upgrade.h"
#include "front/access/scram_exchange.h"
#include "services/streams/postgres/messages.h"

namespace asterism::streams::postgres {

namespace {

/// A client may ask for GSSAPI and for TLS before it starts.
constexpr size_t start_packets_max = 3;
constexpr size_t user_bytes_max = 128;

class StartUp {
 public:
  StartUp(Shared& shared, std::unique_ptr<Stream> stream) : shared_(shared), context_(shared.context) {
    use(std::move(stream));
  }

  Task<Result<Greeted>> run() {
    const SqlStatus status = co_await greet();
    if (status) co_return std::move(greeted_);
    if (is_owed_an_answer_) {
      Bytes report;
      append_report(report, Severity::fatal, status.error());
      context_.traffic.count(std::nullopt, true);
      (void)co_await send(std::move(report));
    }
    co_return fail(ErrorCode::closed, "{}", status.error().message);
  }

 private:
  void use(std::unique_ptr<Stream> stream) {
    greeted_.stream = std::move(stream);
    greeted_.input = std::make_unique<ClientInput>(*greeted_.stream);
  }

  Task<Status> send(Bytes bytes) { return write_all(*greeted_.stream, std::move(bytes)); }

  /// The body is valid until the next call.
  Task<SqlResult<Message>> receive(bool is_start_packet) {
    ClientInput& input = *greeted_.input;
    while (true) {
      CO_TRY(const std::optional<Message> message,
             is_start_packet ? first_start_packet(input.rest()) : first_message(input.rest(), login_message_bytes_max));
      if (message) {
        input.take(message->size);
        co_return *message;
      }
      CO_TRY_STATUS(co_await input.receive());
    }
  }

  Task<SqlStatus> greet() {
    for (size_t count = 0; count < start_packets_max; ++count) {
      // A request of HTTP, or a TLS handshake, ends here: its first bytes are too great a length.
      CO_TRY(const Message message, co_await receive(true));
      CO_TRY(const StartPacket packet, StartPacket::decode(message.body));
      if (packet.code == cancel_request_code) co_return cancel(packet.key);
      if (packet.code != tls_request_code && packet.code != gss_request_code) co_return co_await start_session(packet);
      if (packet.code == tls_request_code && context_.clients_tls && !has_tls_)
        CO_TRY_STATUS(co_await start_tls());
      else
        CO_TRY_STATUS(co_await send("N"));
    }
    co_return sql_error(sqlstate::protocol_violation, "too many requests before the start-up packet");
  }

  /// It needs no TLS: most clients send it without.
  SqlStatus cancel(CancelKey key) {
    const auto found = shared_.cancellable.find(key.process_id);
    if (found != shared_.cancellable.end() && found->second.secret == key.secret) found->second.session->cancel();
    return sql_error(sqlstate::query_canceled, "a request to cancel has no answer");
  }

  Task<SqlStatus> start_tls() {
    // Somebody between client and server could have added these bytes.
    if (!greeted_.input->rest().empty())
      co_return sql_error(sqlstate::protocol_violation, "received unencrypted data after SSL request");
    CO_TRY_STATUS(co_await send("S"));
    CO_TRY(auto encrypted, asterism::start_tls(context_.clients, std::move(greeted_.stream)));
    use(std::move(encrypted));
    has_tls_ = true;
    co_return SqlStatus();
  }

  Task<SqlStatus> start_session(const StartPacket& packet) {
    is_owed_an_answer_ = true;
    if (packet.code >> 16 != protocol_3_0 >> 16)
      co_return sql_error(sqlstate::feature_not_supported, "unsupported frontend protocol {}.{}: server supports 3.0",
                          packet.code >> 16, packet.code & 0xFFFF);
    if (context_.clients_tls && !has_tls_)
      co_return sql_error(sqlstate::invalid_authorization_specification,
                          "this cluster requires TLS: connect with sslmode=require or sslmode=verify-full");
    CO_TRY(const std::vector<std::string_view> extensions, take_parameters(packet));
    if (packet.code != protocol_3_0 || !extensions.empty()) CO_TRY_STATUS(co_await send(negotiation(extensions)));
    if (context_.logins == nullptr) co_return SqlStatus();
    co_return co_await log_in();
  }

  /// Yields the names of the protocol's extensions that the client asks for.
  SqlResult<std::vector<std::string_view>> take_parameters(const StartPacket& packet) {
    std::string_view user, database;
    std::vector<std::string_view> extensions;
    for (const auto& [name, value] : packet.parameters) {
      if (name == "user") {
        user = value;
      } else if (name == "database") {
        database = value;
      } else if (name.starts_with("_pq_.")) {
        extensions.push_back(name);
      } else if (name == "options") {
        TRY(const auto options, decode_options(value));
        greeted_.settings.insert(greeted_.settings.begin(), options.begin(), options.end());
      } else if (name != "replication" || (value != "false" && value != "off" && value != "0")) {
        greeted_.settings.emplace_back(name, value);
      }
    }
    if (user.empty() || user.size() > user_bytes_max || database.size() > user_bytes_max)
      return sql_error(sqlstate::invalid_authorization_specification,
                       "the start-up packet needs a user, and names of at most {} bytes", user_bytes_max);
    greeted_.identity.from = greeted_.stream->remote_address();
    greeted_.identity.user = user;
    greeted_.identity.database = database.empty() ? user : database;
    return extensions;
  }

  static Bytes negotiation(const std::vector<std::string_view>& refused_extensions) {
    Bytes body, bytes;
    ByteWriter writer(body);
    writer.u32_be(protocol_3_0);
    writer.u32_be(static_cast<uint32_t>(refused_extensions.size()));
    for (const std::string_view name : refused_extensions) body.append(name).push_back('\0');
    append_message(bytes, backend::negotiate_version, body);
    return bytes;
  }

  Task<Status> send_step(Authentication step, BytesView data) {
    Bytes bytes;
    append_authentication(bytes, step, data);
    return send(std::move(bytes));
  }

  Task<SqlResult<BytesView>> receive_response() {
    // A client without a password hangs up here, to ask its user.
    is_owed_an_answer_ = false;
    CO_TRY(const Message message, co_await receive(false));
    is_owed_an_answer_ = true;
    if (message.type != frontend::password) co_return sql_error(sqlstate::protocol_violation, "expected SASL response");
    co_return message.body;
  }

  Task<SqlStatus> log_in() {
    const std::string& user = greeted_.identity.user;
    const std::string_view mechanism = mechanism_name(ScramHash::sha256);
    CO_TRY_STATUS(co_await send_step(Authentication::sasl, Bytes(mechanism) + Bytes(2, '\0')));
    CO_TRY(const BytesView first, co_await receive_response());
    CO_TRY(const SaslStart start, SaslStart::decode(first));
    Result<ScramExchange> exchange = ScramExchange::begin(start.response);
    if (start.mechanism != mechanism || !exchange)
      co_return sql_error(sqlstate::protocol_violation, "expected {} without channel binding", mechanism);
    const std::string nonce = fmt::format("{:016x}{:016x}", secret_number(context_), secret_number(context_));
    const Bytes challenge = exchange->challenge(context_.logins->verifier_of(user), nonce);
    CO_TRY_STATUS(co_await send_step(Authentication::sasl_continue, challenge));
    CO_TRY(const BytesView last, co_await receive_response());
    const Result<Bytes> proof = exchange->finish(last);
    const Status outcome = proof ? Status() : Status(fail(proof.error()));
    if (!context_.logins->note_login(user, greeted_.stream->remote_address(), outcome) || !proof)
      co_return sql_error(sqlstate::invalid_password, "password authentication failed for user \"{}\"", user);
    greeted_.identity.role.emplace(context_.access, user);
    CO_TRY_STATUS(co_await send_step(Authentication::sasl_final, *proof));
    co_return SqlStatus();
  }

  Shared& shared_;
  const ServiceContext& context_;
  Greeted greeted_;
  bool has_tls_ = false, is_owed_an_answer_ = false;
};

}  // namespace

Task<Result<Greeted>> start_up(Shared& shared, std::unique_ptr<Stream> stream) {
  StartUp steps(shared, std::move(stream));
  co_return co_await steps.run();
}

uint64_t secret_number(const ServiceContext& context) {
  // The generator's own numbers would let a client compute those of other clients.
  const std::array<uint64_t, 4> words{context.random.next(), context.random.next(), context.random.next(),
                                      context.random.next()};
  return load_big_endian<uint64_t>(sha256({reinterpret_cast<const char*>(words.data()), sizeof words}).data());
}

}  // namespace asterism::streams::postgres
