#include "services/databases/proxy/gateway.h"

#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/databases/server/scripts.h"

namespace asterism::databases {

namespace {

constexpr Duration login_patience = 60s, login_retry = 100ms, locate_limit = 2s, liveness_pause = 500ms;
/// PostgreSQL would cut a longer name, which could make it another's.
constexpr size_t identifier_bytes_max = 63;
constexpr std::string_view lag_setting = "asterism.max_lag_ms";
/// SQLSTATEs.
constexpr std::string_view cannot_connect_now = "57P03", connection_rejected = "08004";

class ClientEnd final : public Tunnels::End {
 public:
  ClientEnd(Tunnels& tunnels, NodeId peer, std::shared_ptr<Stream> stream, const ServiceContext& context,
            std::optional<Principal> role, const proto::Login& login)
      : End(tunnels, Tunnels::other_end(login.tunnel()), peer, std::move(stream)),
        context_(context),
        role_(std::move(role)),
        is_superuser_(login.is_superuser()) {}

 private:
  Task<Status> before_sending() override {
    if (role_ && (!role_->rights().login || role_->rights().superuser != is_superuser_))
      co_return fail(ErrorCode::unauthorized, "the role has changed");
    sent_at_ = context_.executor.now();
    co_return Status();
  }

  Task<Status> before_writing(BytesView answers) override {
    const AnswerCounter::Counts counts = counter_.scan(answers);
    for (uint64_t i = 0; i < counts.requests; ++i) context_.traffic.count(context_.executor.now() - sent_at_, false);
    context_.traffic.errors += counts.errors;
    co_return Status();
  }

  const ServiceContext& context_;
  const std::optional<Principal> role_;
  const bool is_superuser_;  // at the login
  Instant sent_at_ = context_.executor.now();
  AnswerCounter counter_;
};

/// The value of lag_setting, which is a start-up parameter or a part of `options`.
std::optional<std::string_view> lag_in(std::string_view name, std::string_view value) {
  if (name == lag_setting) return value;
  const size_t found = name == "options" ? value.rfind(std::string(lag_setting) + "=") : value.npos;
  if (found == value.npos) return std::nullopt;
  value.remove_prefix(found + lag_setting.size() + 1);
  return value.substr(0, value.find(' '));
}

Result<proto::Login> login_of(const wire::Greeting& greeting, bool is_for_replicas) {
  proto::Login login;
  login.set_user(greeting.role ? greeting.user : common_name);
  login.set_database(greeting.database);
  login.set_is_superuser(greeting.role && greeting.role->rights().superuser);
  login.set_creates_database(!greeting.role || greeting.database == common_name);
  if (std::max(login.user().size(), login.database().size()) > identifier_bytes_max)
    return fail(ErrorCode::invalid_argument, "names of users and databases have at most {} bytes",
                identifier_bytes_max);
  wire::StartPacket packet{.code = wire::protocol_3_0,
                           .parameters = {{"user", login.user()}, {"database", login.database()}}};
  for (const auto& [name, value] : greeting.parameters) {
    if (name == "replication") return fail(ErrorCode::invalid_argument, "replication connections are not supported");
    packet.parameters.emplace_back(name, value);
    const std::optional<std::string_view> lag = lag_in(name, value);
    if (!lag) continue;
    const uint64_t lag_ms = parse_unsigned(*lag).value_or(UINT64_MAX);
    if (lag_ms > UINT32_MAX)
      return fail(ErrorCode::invalid_argument, "{} must be a number from 0 to {}", lag_setting, UINT32_MAX);
    login.set_max_lag_ms(static_cast<uint32_t>(lag_ms));
  }
  // The primary stands in where no standby is ready.
  if (is_for_replicas) packet.parameters.emplace_back("default_transaction_read_only", "on");
  login.set_start_packet(wire::encode_start(packet));
  return login;
}

bool is_final_refusal(const Error& error) {
  return error.code == ErrorCode::invalid_argument || error.code == ErrorCode::unsupported;
}

}  // namespace

struct Gateway::Client {
  std::shared_ptr<Stream> stream;
  const wire::Greeting& greeting;
  Instant deadline;  // for finding a server
  proto::Login login{};
};

Status Gateway::listen(const Address& address, bool is_for_replicas) {
  return connections_.listen(address, [this, is_for_replicas](std::unique_ptr<Stream> stream) {
    return serve(std::move(stream), is_for_replicas);
  });
}

Task<void> Gateway::serve(std::unique_ptr<Stream> stream, bool is_for_replicas) {
  auto greeting = co_await with_timeout(wire::start_up_limit, wire::greet_client(context_, std::move(stream)));
  if (!greeting) co_return;
  if (greeting->cancels) co_return co_await cancel(*greeting->cancels);
  Client client{.stream = std::move(greeting->stream),
                .greeting = *greeting,
                .deadline = context_.executor.now() + login_patience};
  const Status served = co_await relay(client, is_for_replicas);
  if (served) co_return;
  context_.traffic.count(std::nullopt, true);
  const std::string_view state = is_final_refusal(served.error()) ? connection_rejected : cannot_connect_now;
  (void)co_await with_timeout(wire::start_up_limit,
                              write_all(*client.stream, wire::encode_fatal(state, served.error().message)));
}

/// The key does not say which server has the session.
Task<void> Gateway::cancel(wire::CancelKey key) {
  if (!group_.id()) co_return;
  std::vector<NodeId> nodes = group_.replicas();
  Result<Instance> instance = group_.known();
  if (!group_.has_replica()) instance = co_await group_.fetch(locate_limit);
  const NodeId primary{instance ? instance->primary() : 0};
  if (std::ranges::count(nodes, primary) == 0) nodes.push_back(primary);
  std::erase_if(nodes, [this](NodeId node) { return !context_.member.liveness.up(node); });
  const Bytes packet = wire::encode_start({.code = wire::cancel_request_code, .key = key});
  (void)co_await context_.member.rpc.call_all(nodes, method::cancel, packet, locate_limit);
}

Task<Status> Gateway::relay(Client& client, bool is_for_replicas) {
  CO_TRY(client.login, login_of(client.greeting, is_for_replicas));
  while (true) {
    if (is_for_replicas && co_await relay_to_standby(client)) co_return Status();
    Status served = co_await relay_to_primary(client);
    if (served || is_final_refusal(served.error())) co_return served;
    if (context_.executor.now() + login_retry >= client.deadline)
      co_return fail(ErrorCode::unavailable, "no primary is ready ({}): see asterism db status",
                     served.error().message);
    co_await sleep_for(login_retry);
  }
}

Task<Status> Gateway::relay_to_standby(Client& client) {
  client.login.set_wants_standby(true);
  std::vector<NodeId> nodes = group_.replicas();
  while (!nodes.empty()) {
    const bool has_own = std::ranges::count(nodes, context_.self) > 0;
    const NodeId node = has_own ? context_.self : nodes[context_.random.below(nodes.size())];
    if (co_await relay_to(client, node)) co_return Status();
    std::erase(nodes, node);
  }
  co_return fail(ErrorCode::unavailable, "no standby is ready");
}

Task<Status> Gateway::relay_to_primary(Client& client) {
  client.login.set_wants_standby(false);
  CO_TRY(const Instance instance, co_await group_.fetch(locate_limit));
  if (instance.is_restoring()) co_return fail(ErrorCode::unavailable, "a restore has not ended");
  if (instance.primary() == 0) co_return fail(ErrorCode::unavailable, "no server has caught up");
  co_return co_await relay_to(client, NodeId{instance.primary()});
}

Task<Status> Gateway::relay_to(Client& client, NodeId node) {
  Member& member = context_.member;
  const auto is_up = [&] { return member.liveness.up(node); };
  if (!is_up()) co_return fail(ErrorCode::unavailable, "{} is down", member.cluster.name_of(node));
  client.login.set_tunnel(context_.random.next());
  const auto end =
      std::make_shared<ClientEnd>(tunnels_, node, client.stream, context_, client.greeting.role, client.login);
  Task<Result<Bytes>> opening =
      member.rpc.call(node, method::open_session, client.login.SerializeAsString(), client.deadline);
  const Result<Bytes> opened = co_await with_timeout_unless(liveness_pause, is_up, client.deadline, std::move(opening));
  // The server's first bytes may overtake the reply.
  if (!opened && !end->has_received()) co_return fail(opened.error());
  co_await end->run(Bytes(client.greeting.input->rest()));
  co_return Status();
}

}  // namespace asterism::databases
