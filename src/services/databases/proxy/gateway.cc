#include "services/databases/proxy/gateway.h"

#include "engine/base/utf8.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/databases/proxy/socket_pair.h"
#include "services/databases/proxy/tcp_settings.h"
#include "services/databases/server/scripts.h"
#include "services/databases/settings.h"
#include "services/databases/state/server_settings.h"

namespace asterism::databases {

namespace {

/// As PostgreSQL's authentication_timeout. A pool's clients compute their SCRAM proofs at once, which may take long.
constexpr Duration greeting_limit = 60s;
constexpr Duration login_patience = 60s, login_retry = 100ms, locate_limit = 2s, search_limit = 5s;
constexpr std::string_view instance_setting = "asterism.instance";
constexpr std::string_view view_application = "asterism view", view_log_application = "asterism view log";
/// SQLSTATEs.
constexpr std::string_view cannot_connect_now = "57P03", connection_rejected = "08004";

/// The value of a setting, which is a start-up parameter or a part of `options`.
std::optional<std::string_view> setting_in(const wire::Greeting& greeting, std::string_view setting) {
  std::optional<std::string_view> chosen;
  for (const auto& [name, value] : greeting.parameters) {
    if (name == setting) return value;
    const size_t found = name == "options" ? value.rfind(std::string(setting) + "=") : value.npos;
    if (found == value.npos) continue;
    chosen = std::string_view(value).substr(found + setting.size() + 1);
    chosen = chosen->substr(0, chosen->find(' '));
  }
  return chosen;
}

enum class Replication : uint8_t { none, logical, physical };

Result<Replication> replication_of(const wire::Greeting& greeting) {
  Replication kind = Replication::none;
  for (const auto& [name, value] : greeting.parameters) {
    if (name != "replication") continue;
    const bool is_physical = value == "true" || value == "on" || value == "yes" || value == "1";
    if (!is_physical && value != "database")
      return fail(ErrorCode::invalid_argument, "the parameter replication must be database, true or false");
    kind = is_physical ? Replication::physical : Replication::logical;
  }
  return kind;
}

/// The server itself checks the role's right to replicate.
Status check_replication(const wire::Greeting& greeting) {
  if (setting_in(greeting, "application_name") == synchronous_name)
    return fail(ErrorCode::invalid_argument, "the application_name {} is the cluster's own", synchronous_name);
  return {};
}

Result<proto::Login> login_of(const wire::Greeting& greeting, bool has_logins, bool is_for_replicas) {
  TRY(const Replication replication, replication_of(greeting));
  proto::Login login;
  login.set_user(has_logins ? greeting.user : common_name);
  if (!has_logins && greeting.user != common_name && greeting.user.size() <= identifier_bytes_max &&
      is_utf8(greeting.user))
    login.set_named_role(greeting.user);
  // Physical replication has no database, and its clients name one that does not exist.
  login.set_database(replication == Replication::physical ? common_name : greeting.database);
  login.set_replicates(replication != Replication::none);
  login.set_is_superuser(greeting.role && greeting.role->rights().superuser);
  if (std::max(login.user().size(), login.database().size()) > identifier_bytes_max)
    return fail(ErrorCode::invalid_argument, "names of users and databases have at most {} bytes",
                identifier_bytes_max);
  wire::StartPacket packet{.code = wire::protocol_3_0,
                           .parameters = {{"user", login.user()}, {"database", login.database()}}};
  for (const auto& [name, value] : greeting.parameters) packet.parameters.emplace_back(name, value);
  // PostgreSQL's default. The server has none, since the node watches its own connection.
  if (login.replicates() && !setting_in(greeting, "wal_sender_timeout"))
    packet.parameters.emplace_back("wal_sender_timeout", "60s");
  if (const std::optional<std::string_view> lag = setting_in(greeting, max_lag_ms.name)) {
    const uint64_t lag_ms = parse_unsigned(*lag).value_or(UINT64_MAX);
    if (lag_ms > max_lag_ms.most)
      return fail(ErrorCode::invalid_argument, "{} must be a number from 0 to {}", max_lag_ms.name, max_lag_ms.most);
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

std::vector<NodeId> router_nodes(const Member& member) {
  std::vector<NodeId> nodes;
  for (const NodeInfo* node : member.cluster.nodes_and_joiners())
    if (member.liveness.up(node->id)) nodes.push_back(node->id);
  return nodes;
}

struct Gateway::Client : Sessions::Client {
  std::optional<std::string_view> instance;  // that it has named
  bool is_probe = false;                     // which names its user's database without meaning it

  /// Those of its database, if it needs a router. The first shard knows the passwords.
  std::vector<Directory::Entry> shards_in(const Directory& directory) const {
    if (instance || login.asks_for_password()) return {};
    return shards_of(directory, login.database());
  }

  /// Sets the login's instance.
  Status route(const Directory& directory) {
    if (is_paused(directory, login.database()))
      return fail(ErrorCode::unavailable, "the database is moving to another instance");
    if (!shards_in(directory).empty()) return fail(ErrorCode::wrong_epoch, "the database has shards");
    const Result<uint32_t> number =
        instance ? instance_named(directory, *instance) : place_of(directory, login.database());
    if (!number) return fail(ErrorCode::invalid_argument, "{}", number.error().message);
    if (is_moving(directory, login.database()) && *number == directory.change().target())
      return fail(ErrorCode::unavailable, "the database is being copied to this instance");
    for (const Directory::Entry& each : directory.instances())
      if (each.number() == *number && each.is_unfinished())
        return fail(ErrorCode::unavailable, "the instance is being created");
    login.set_instance(*number);
    login.set_directory_epoch(directory.epoch());
    return {};
  }
};

Status Gateway::listen(const Address& address, bool is_for_replicas) {
  return connections_.listen(address, [this, is_for_replicas](std::unique_ptr<Stream> stream) {
    return serve(std::move(stream), is_for_replicas);
  });
}

/// Without its stream. It refers to the greeting.
Result<Gateway::Client> Gateway::client_of(const wire::Greeting& greeting, bool is_for_replicas) const {
  Client client{{.stream = nullptr, .role = greeting.role, .deadline = context_.executor.now() + login_patience},
                setting_in(greeting, instance_setting),
                setting_in(greeting, "application_name") == "pg_isready"};
  TRY(client.login, login_of(greeting, context_.logins != nullptr, is_for_replicas));
  if (has_sql_passwords(context_)) client.login.set_sql_password(greeting.own_password);
  for (const std::string_view name : tcp_setting_names)
    if (const auto value = setting_in(greeting, name)) client.tcp_settings.emplace(name, *value);
  return client;
}

/// A refusal that no retry would mend is left to the session, so that only a client that has logged in is told of it.
Task<Result<wire::OwnPassword>> Gateway::find_password(const wire::Greeting& greeting, bool is_for_replicas) {
  // A client that has not logged in must not create the first instance.
  if (!has_sql_passwords(context_) || !groups_.is_used()) co_return wire::OwnPassword();
  Result<Client> client = client_of(greeting, is_for_replicas);
  if (!client) co_return wire::OwnPassword();
  client->login.set_asks_for_password(true);
  const Status asked = co_await relay(*client, is_for_replicas);
  if (!asked && !is_final_refusal(asked.error())) co_return fail(asked.error());
  co_return wire::OwnPassword{.stored = client->password.stored(), .has_expired = client->password.has_expired()};
}

Task<void> Gateway::serve(std::unique_ptr<Stream> accepted, bool is_for_replicas) {
  bool has_asked_server = false;
  const auto ask_server = [&](const wire::Greeting& greeting) {
    has_asked_server = true;
    return find_password(greeting, is_for_replicas);
  };
  // The wait for a primary does not count against the client.
  const auto gets_more_time = [&] { return std::exchange(has_asked_server, false); };
  auto greeting = co_await with_timeout_unless(greeting_limit, gets_more_time, Instant::never(),
                                               wire::greet_client(context_, std::move(accepted), ask_server));
  if (!greeting) co_return;
  if (greeting->cancels) co_return co_await cancel(*greeting->cancels);
  const std::shared_ptr<Stream> stream = std::move(greeting->stream);
  Result<Client> client = client_of(*greeting, is_for_replicas);
  if (client) {
    client->stream = stream;
    client->login.set_client_address(stream->remote_address().host);
    client->first = greeting->input->rest();
  }
  Status served = client ? Status() : fail(client.error());
  if (served && client->login.replicates()) served = check_replication(*greeting);
  if (served) served = co_await relay(*client, is_for_replicas);
  if (served) co_return;
  context_.traffic.count(std::nullopt, true);
  const std::string_view state = is_final_refusal(served.error()) ? connection_rejected : cannot_connect_now;
  (void)co_await with_timeout(wire::start_up_limit,
                              write_all(*stream, wire::encode_fatal(state, served.error().message)));
}

Task<Result<std::unique_ptr<Link>>> Gateway::log_in(OwnLogin own) {
  // Values are printed and read in one way, whatever the owner of the database has chosen.
  constexpr std::string_view own_options =
      "-c standard_conforming_strings=on -c DateStyle=ISO -c IntervalStyle=postgres -c TimeZone=UTC -c "
      "bytea_output=hex "
      "-c extra_float_digits=3 -c statement_timeout=0 -c idle_session_timeout=0 -c synchronous_commit=on "
      "-c default_transaction_isolation=read\\ committed -c client_min_messages=error";
  proto::Login login;
  login.set_user(own.decodes ? node_user : own.role ? own.role->role() : common_name);
  login.set_database(own.database);
  login.set_is_superuser(own.decodes || (own.role && own.role->rights().superuser));
  login.set_replicates(own.reads_log);
  const std::string options = fmt::format("{} {}", own.decodes ? node_options : "", own_options);
  co_return co_await open_own(
      std::move(login), own.role,
      {.parameters = {{"replication", own.decodes ? "database" : "false"},
                      {"options", options},
                      {"application_name", own.reads_log ? view_log_application : view_application}}},
      std::move(own.instance));
}

Task<Result<std::unique_ptr<Link>>> Gateway::log_in_viewer(std::string database, std::optional<Principal> role,
                                                           Duration statement_limit) {
  proto::Login login;
  login.set_user(role ? role->role() : common_name);
  login.set_database(database);
  login.set_is_superuser(role && role->rights().superuser);
  if (has_sql_passwords(context_)) login.set_sql_password("");
  const std::string limit_ms = std::to_string(statement_limit / 1ms);
  co_return co_await open_own(
      std::move(login), role,
      {.parameters = {{"statement_timeout", limit_ms}, {"application_name", "asterism console"}}});
}

/// `packet` has the parameters but for the user, the database and the encoding.
Task<Result<std::unique_ptr<Link>>> Gateway::open_own(proto::Login login, std::optional<Principal> role,
                                                      wire::StartPacket packet, std::string instance) {
  constexpr Duration own_login_patience = 10s;
  constexpr size_t own_unread_bytes_max = 256 << 10;
  if (server_programs(context_) == nullptr)
    co_return fail(ErrorCode::invalid_argument, "{}", missing_server(context_.settings));
  if (std::max(login.user().size(), login.database().size()) > identifier_bytes_max || login.database().contains('\0'))
    co_return fail(ErrorCode::invalid_argument, "names of users and databases have at most {} bytes",
                   identifier_bytes_max);
  packet.code = wire::protocol_3_0;
  packet.parameters.insert(packet.parameters.begin(),
                           {{"user", login.user()}, {"database", login.database()}, {"client_encoding", "UTF8"}});
  login.set_start_packet(wire::encode_start(packet));
  auto [ours, theirs] = socket_pair(context_.executor, own_unread_bytes_max);
  Client client{{.stream = std::move(theirs),
                 .role = std::move(role),
                 .deadline = context_.executor.now() + own_login_patience,
                 .login = std::move(login)},
                std::nullopt,
                /*is_probe=*/true};
  own_sessions_.spawn(relay_own(std::move(client), std::move(instance)));
  auto link = std::make_unique<Link>(std::move(ours));
  CO_TRY_STATUS(co_await link->exchange({}));
  co_return link;
}

Task<void> Gateway::relay_own(Client client, std::string instance) {
  if (!instance.empty()) client.instance = instance;
  const Status served = co_await relay(client, false);
  if (!served) (void)client.stream->try_write(wire::encode_fatal(cannot_connect_now, served.error().message));
}

/// The key does not say which server has the session.
Task<void> Gateway::cancel(wire::CancelKey key) {
  std::set<NodeId> nodes;
  for (uint32_t number = 0; number < instances_max; ++number) {
    InstanceGroup& group = groups_.instance(number);
    if (!group.id()) continue;
    for (const NodeId node : group.replicas()) nodes.insert(node);
    // A primary goes on when its node's replica has moved away.
    Result<Instance> instance = group.known();
    if (!group.has_replica()) instance = co_await group.fetch(locate_limit);
    if (instance) nodes.insert(NodeId{instance->primary()});
  }
  std::erase_if(nodes, [this](NodeId node) { return !context_.member.liveness.up(node); });
  co_await cancel_at({nodes.begin(), nodes.end()}, key);
  const auto is_shard = [](const Directory::Entry& each) { return each.has_shard(); };
  if (std::ranges::none_of(groups_.fetched_directory()->instances(), is_shard)) co_return;
  const Bytes packet = wire::encode_start({.code = wire::cancel_request_code, .key = key});
  (void)co_await context_.member.rpc.call_all(router_nodes(context_.member), method::cancel_routed, packet,
                                              2 * locate_limit);
}

Task<void> Gateway::cancel_at(std::vector<NodeId> nodes, wire::CancelKey key) {
  const Bytes packet = wire::encode_start({.code = wire::cancel_request_code, .key = key});
  (void)co_await context_.member.rpc.call_all(std::move(nodes), method::cancel, packet, locate_limit);
}

Task<Status> Gateway::relay_to_shard(Sessions::Client client, std::string instance, bool is_for_replicas) {
  Client named{std::move(client), instance};
  co_return co_await relay(named, is_for_replicas);
}

Task<Status> Gateway::relay_to_router(Client& client, std::vector<Directory::Entry> shards, bool is_for_replicas) {
  if (client.login.user() == node_user)
    co_return fail(ErrorCode::unsupported, "a view cannot follow a database with shards by transactions = false");
  if (client.login.replicates())
    co_return fail(ErrorCode::unsupported, "each shard has its own WAL: name one by the setting {}", instance_setting);
  if (!are_whole(shards))
    co_return fail(ErrorCode::unavailable,
                   "the database does not have all its shards, or a restore has brought only some");
  co_return co_await router_->serve(client, std::move(shards), is_for_replicas);
}

Task<Status> Gateway::relay(Client& client, bool is_for_replicas) {
  while (true) {
    if (is_for_replicas && co_await relay_to_standby(client)) co_return Status();
    // The server's node refuses a login by a stale directory.
    const Groups::DirectoryView used = groups_.fetched_directory();
    std::vector<Directory::Entry> shards = client.shards_in(*used);
    Status served = co_await (shards.empty() ? relay_to_primary(client, used)
                                             : relay_to_router(client, std::move(shards), is_for_replicas));
    if (served) co_return served;
    const auto latest = co_await groups_.find_directory(locate_limit);
    const bool was_stale = latest && (*latest)->epoch() != used->epoch();
    if (!was_stale && is_final_refusal(served.error())) co_return served;
    CO_TRY_STATUS(sessions_.check_creation(client.login.instance()));
    if (context_.executor.now() + login_retry >= client.deadline)
      co_return fail(ErrorCode::unavailable, "no primary is ready ({}): see asterism db status",
                     served.error().message);
    if (!was_stale) co_await sleep_for(login_retry);
  }
}

/// It needs no other node if this one has a standby and a replica of the directory.
Task<Status> Gateway::relay_to_standby(Client& client) {
  Groups::DirectoryView directory = groups_.local_directory();
  if (!directory) directory = (co_await groups_.find_directory(locate_limit)).value_or(groups_.fetched_directory());
  CO_TRY_STATUS(client.route(*directory));
  client.login.set_wants_standby(true);
  std::vector<NodeId> nodes = groups_.instance(client.login.instance()).replicas();
  // Equally near ones take turns.
  if (!nodes.empty() && std::ranges::count(nodes, context_.self) == 0)
    std::ranges::rotate(nodes, nodes.begin() + static_cast<ptrdiff_t>(context_.random.below(nodes.size())));
  sort_nearest_first(nodes, context_.self, context_.member.cluster.ring().places());
  for (const NodeId node : nodes)
    if (co_await sessions_.relay(client, node)) co_return Status();
  co_return fail(ErrorCode::unavailable, "no standby is ready");
}

Task<Status> Gateway::relay_to_primary(Client& client, Groups::DirectoryView directory) {
  CO_TRY_STATUS(client.route(*directory));
  proto::Login& login = client.login;
  const bool is_common = login.database() == common_name;
  login.set_wants_standby(false);
  const bool is_free =
      context_.logins == nullptr && !client.instance && !client.is_probe && login.instance() == main_number;
  login.set_creates_database(is_common || is_free);
  // SQL creates and renames databases without the directory, so another instance may have this one.
  login.set_needs_database(!is_common && !client.instance && directory->instances_size() > 0);
  CO_TRY(const NodeId primary, co_await groups_.instance(login.instance()).find_primary(locate_limit));
  Status served = co_await sessions_.relay(client, primary);
  if (served || served.error().code != ErrorCode::not_found || !login.needs_database()) co_return served;

  CO_TRY(const std::optional<uint32_t> found,
         co_await find_database(context_.member, groups_, directory, login.database(), search_limit));
  if (found) {
    CO_TRY_STATUS(co_await groups_.place(directory, login.database(), *found, locate_limit));
    co_return fail(ErrorCode::wrong_epoch, "the directory has changed");
  }
  login.set_needs_database(false);
  co_return co_await sessions_.relay(client, primary);
}

}  // namespace asterism::databases
