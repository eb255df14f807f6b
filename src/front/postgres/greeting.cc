#include "front/postgres/greeting.h"

#include "engine/base/digest.h"
#include "engine/ports/tls_upgrade.h"
#include "front/access/scram_exchange.h"
#include "front/clients/stream_tasks.h"

namespace asterism::postgres_wire {

namespace {

/// A client may ask for GSSAPI and for TLS before it starts.
constexpr size_t start_packets_max = 3;
constexpr size_t user_bytes_max = 128;
constexpr std::string_view protocol_violation = "08P01", feature_not_supported = "0A000",
                           invalid_authorization_specification = "28000", invalid_password = "28P01",
                           cannot_connect_now = "57P03";
/// A stored password of this kind is the prefix and the hexadecimal MD5 of the password and the role's name.
constexpr std::string_view md5_prefix = "md5";

class StartUp {
 public:
  StartUp(const ServiceContext& context, std::unique_ptr<Stream> stream, FindPassword find_password)
      : context_(context), find_password_(std::move(find_password)) {
    use(std::move(stream));
  }

  Task<Result<Greeting>> run() {
    const Status status = co_await greet();
    if (status) co_return std::move(greeting_);
    if (is_owed_an_answer_) {
      context_.traffic.count(std::nullopt, true);
      (void)co_await send(encode_fatal(state_, status.error().message));
    }
    co_return fail(ErrorCode::closed, "{}", status.error().message);
  }

 private:
  template <class... Args>
  std::unexpected<Error> refuse(std::string_view state, fmt::format_string<Args...> format, Args&&... args) {
    state_ = state;
    return fail(ErrorCode::unauthorized, format, std::forward<Args>(args)...);
  }

  void use(std::unique_ptr<Stream> stream) {
    greeting_.stream = std::move(stream);
    greeting_.input = std::make_unique<ClientInput>(*greeting_.stream);
  }

  Task<Status> send(Bytes bytes) { return write_all(*greeting_.stream, std::move(bytes)); }

  /// The body is valid until the next call.
  Task<Result<Message>> receive(bool is_start_packet) {
    ClientInput& input = *greeting_.input;
    while (true) {
      CO_TRY(const std::optional<Message> message,
             first_frame(input.rest(), is_start_packet ? 0 : 1, login_message_bytes_max));
      if (message) {
        input.take(message->size);
        co_return *message;
      }
      CO_TRY_STATUS(co_await input.receive());
    }
  }

  Task<Status> greet() {
    for (size_t count = 0; count < start_packets_max; ++count) {
      // A request of HTTP, or a TLS handshake, ends here: its first bytes are too great a length.
      CO_TRY(const Message message, co_await receive(true));
      CO_TRY(const StartPacket packet, StartPacket::decode(message.body));
      if (packet.code == cancel_request_code) {
        greeting_.cancels = packet.key;
        co_return Status();
      }
      if (packet.code != tls_request_code && packet.code != gss_request_code) co_return co_await start_session(packet);
      if (packet.code == tls_request_code && context_.clients_tls && !has_tls_)
        CO_TRY_STATUS(co_await start_tls());
      else
        CO_TRY_STATUS(co_await send("N"));
    }
    co_return fail(ErrorCode::invalid_argument, "too many requests before the start-up packet");
  }

  Task<Status> start_tls() {
    // Somebody between client and server could have added these bytes.
    if (!greeting_.input->rest().empty())
      co_return fail(ErrorCode::invalid_argument, "received unencrypted data after SSL request");
    CO_TRY_STATUS(co_await send("S"));
    CO_TRY(auto encrypted, asterism::start_tls(context_.clients, std::move(greeting_.stream)));
    use(std::move(encrypted));
    has_tls_ = true;
    co_return Status();
  }

  Task<Status> start_session(const StartPacket& packet) {
    is_owed_an_answer_ = true;
    if (packet.code >> 16 != protocol_3_0 >> 16)
      co_return refuse(feature_not_supported, "unsupported frontend protocol {}.{}: server supports 3.0",
                       packet.code >> 16, packet.code & 0xFFFF);
    if (context_.clients_tls && !has_tls_)
      co_return refuse(invalid_authorization_specification,
                       "this cluster requires TLS: connect with sslmode=require or sslmode=verify-full");
    CO_TRY(const std::vector<std::string_view> extensions, take_parameters(packet));
    if (packet.code != protocol_3_0 || !extensions.empty()) CO_TRY_STATUS(co_await send(negotiation(extensions)));
    if (context_.logins == nullptr) co_return Status();
    co_return co_await log_in();
  }

  /// Yields the names of the protocol's extensions that the client asks for.
  Result<std::vector<std::string_view>> take_parameters(const StartPacket& packet) {
    std::string_view user, database;
    std::vector<std::string_view> extensions;
    for (const auto& [name, value] : packet.parameters) {
      if (name == "user") {
        user = value;
      } else if (name == "database") {
        database = value;
      } else if (name.starts_with("_pq_.")) {
        extensions.push_back(name);
      } else if (name != "replication" || (value != "false" && value != "off" && value != "0")) {
        greeting_.parameters.emplace_back(name, value);
      }
    }
    if (user.empty() || user.size() > user_bytes_max || database.size() > user_bytes_max)
      return refuse(invalid_authorization_specification,
                    "the start-up packet needs a user, and names of at most {} bytes", user_bytes_max);
    greeting_.user = user;
    greeting_.database = database.empty() ? user : database;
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

  Task<Result<BytesView>> receive_response() {
    // A client without a password hangs up here, to ask its user.
    is_owed_an_answer_ = false;
    CO_TRY(const Message message, co_await receive(false));
    is_owed_an_answer_ = true;
    if (message.type != frontend::password) co_return fail(ErrorCode::invalid_argument, "expected password response");
    co_return message.body;
  }

  /// What the client has shown: an error is the audit log's reason. Otherwise the last message of SCRAM, if any.
  using Proof = Result<Bytes>;

  Task<Result<Proof>> exchange_scram(PasswordVerifier verifier) {
    const std::string_view mechanism = mechanism_name(ScramHash::sha256);
    CO_TRY_STATUS(co_await send_step(Authentication::sasl, Bytes(mechanism) + Bytes(2, '\0')));
    CO_TRY(const BytesView first, co_await receive_response());
    CO_TRY(const SaslStart start, SaslStart::decode(first));
    Result<ScramExchange> exchange = ScramExchange::begin(start.response);
    if (start.mechanism != mechanism || !exchange)
      co_return fail(ErrorCode::invalid_argument, "expected {} without channel binding", mechanism);
    const std::string nonce = fmt::format("{:016x}{:016x}", secret_number(context_), secret_number(context_));
    CO_TRY_STATUS(co_await send_step(Authentication::sasl_continue, exchange->challenge(std::move(verifier), nonce)));
    CO_TRY(const BytesView last, co_await receive_response());
    co_return Result<Proof>(std::in_place, exchange->finish(last));
  }

  Task<Result<Proof>> exchange_md5(std::string stored) {
    Bytes salt;
    ByteWriter(salt).u32_be(static_cast<uint32_t>(secret_number(context_)));
    CO_TRY_STATUS(co_await send_step(Authentication::md5, salt));
    CO_TRY(const BytesView response, co_await receive_response());
    const Bytes expected = Bytes(md5_prefix) + to_hex(md5(stored.substr(md5_prefix.size()) + salt)) + '\0';
    if (equal_in_constant_time(response, expected)) co_return Result<Proof>(std::in_place);
    co_return Result<Proof>(std::in_place, fail(ErrorCode::unauthorized, "the password is incorrect"));
  }

  Task<Result<Proof>> exchange_password(const std::string& stored) {
    if (stored.empty()) return exchange_scram(context_.logins->verifier_of(greeting_.user));
    if (stored.starts_with(md5_prefix)) return exchange_md5(stored);
    // No password fits the verifier of a name that no user can have.
    return exchange_scram(parse_verifier(stored).value_or(context_.logins->verifier_of("")));
  }

  Task<Status> log_in() {
    const std::string& user = greeting_.user;
    Result<OwnPassword> own;
    if (find_password_) own = co_await find_password_(greeting_);
    if (!own) co_return refuse(cannot_connect_now, "{}", own.error().message);
    CO_TRY(const Proof proof, co_await exchange_password(own->stored));
    Status outcome = proof ? Status() : Status(fail(proof.error()));
    if (outcome && own->has_expired) outcome = fail(ErrorCode::unauthorized, "the password of {} has expired", user);
    const Address from = greeting_.stream->remote_address();
    const bool is_of_cluster = own->stored.empty();
    outcome =
        is_of_cluster ? context_.logins->note_login(user, from, outcome) : context_.logins->record(user, from, outcome);
    if (!outcome) co_return refuse(invalid_password, "password authentication failed for user \"{}\"", user);
    greeting_.own_password = own->stored;
    if (is_of_cluster) greeting_.role.emplace(context_.access, user);
    if (!proof->empty()) CO_TRY_STATUS(co_await send_step(Authentication::sasl_final, *proof));
    co_return Status();
  }

  const ServiceContext& context_;
  const FindPassword find_password_;
  Greeting greeting_;
  std::string_view state_ = protocol_violation;  // the SQLSTATE of a failure
  bool has_tls_ = false, is_owed_an_answer_ = false;
};

}  // namespace

Task<Result<Greeting>> greet_client(const ServiceContext& context, std::unique_ptr<Stream> stream,
                                    FindPassword find_password) {
  StartUp steps(context, std::move(stream), std::move(find_password));
  co_return co_await steps.run();
}

uint64_t secret_number(const ServiceContext& context) {
  // The generator's own numbers would let a client compute those of other clients.
  const std::array<uint64_t, 4> words{context.random.next(), context.random.next(), context.random.next(),
                                      context.random.next()};
  return load_big_endian<uint64_t>(sha256({reinterpret_cast<const char*>(words.data()), sizeof words}).data());
}

}  // namespace asterism::postgres_wire
