#include "services/databases/proxy/sessions.h"

#include "engine/runtime/timeout.h"
#include "services/databases/defects.h"
#include "services/databases/proxy/tcp_settings.h"
#include "services/databases/server/scripts.h"
#include "services/databases/state/server_settings.h"

namespace asterism::databases {

static constexpr Duration liveness_pause = 500ms, directory_check_limit = 5s, role_lag_limit = 1s;

static Task<void> run_server_end(std::shared_ptr<ServerEnd> end) { co_await end->run({}); }

/// The client's own settings outrank the instance's.
static void apply_tcp_settings(Sessions::Client& client, const proto::LoginAnswer& answer) {
  for (const proto::Setting& each : answer.tcp_settings()) client.tcp_settings.emplace(each.name(), each.value());
  if (client.tcp_settings.empty()) return;
  const TcpSettings settings = TcpSettings::parse(client.tcp_settings);
  client.stream->keep_alive(settings.keep_alive);
  client.stream->limit_unacknowledged(settings.user_timeout);
}

Sessions::Sessions(const ServiceContext& context, Groups& groups, Servers& servers)
    : context_(context), groups_(groups), servers_(servers), tunnels_(context.member), tasks_(context.executor) {
  context.member.rpc.handle(method::open_session, [this](RpcRequest call) { return open(std::move(call)); });
  context.member.rpc.handle(method::cancel, [this](RpcRequest call) -> Task<Result<Bytes>> {
    co_return co_await with_deadline(call.deadline, cancel(std::move(call.payload)));
  });
}

void Sessions::stop() {
  tasks_.cancel();
  tunnels_.stop();
}

Status Sessions::check_creation(uint32_t instance) const {
  for (const ServerKeeper& keeper : servers_.all())
    if (keeper.group().number == instance) return keeper.check_creation();
  return {};
}

Task<Status> Sessions::relay(Client& client, NodeId node) {
  Member& member = context_.member;
  const auto is_up = [&] { return member.liveness.up(node); };
  if (!is_up()) co_return fail(ErrorCode::unavailable, "{} is down", member.cluster.name_of(node));
  const auto send_login = [&]() -> Task<Result<proto::LoginAnswer>> {
    Task<Result<Bytes>> call =
        member.rpc.call(node, method::open_session, client.login.SerializeAsString(), client.deadline);
    CO_TRY(const Bytes answer, co_await with_timeout_unless(liveness_pause, is_up, client.deadline, std::move(call)));
    co_return parse_message<proto::LoginAnswer>(answer);
  };
  if (client.login.asks_for_password()) {
    CO_TRY(const proto::LoginAnswer answer, co_await send_login());
    client.password = answer.password();
    co_return Status();
  }
  if (client.asked_node != nullptr) *client.asked_node = node;
  client.login.set_tunnel(context_.random.next());
  const auto end = std::make_shared<ClientEnd>(tunnels_, node, client.stream, context_, client.role, client.login);
  if (!client.stays_in_instance)
    end->other_instances = OtherInstances::for_session(context_, groups_, *this, client.login, client.role);
  const Result<proto::LoginAnswer> opened = co_await send_login();
  // The server's first bytes may overtake the reply.
  if (!opened && !end->has_received()) co_return fail(opened.error());
  apply_tcp_settings(client, opened.value_or(proto::LoginAnswer()));
  co_await end->run(client.first);
  co_return Status();
}

Task<Result<Bytes>> Sessions::open(RpcRequest call) {
  CO_TRY(proto::Login login, parse_message<proto::Login>(call.payload));
  CO_TRY(const auto run,
         servers_.serving_as(login.instance(), login.wants_standby() ? Report::STANDBY : Report::PRIMARY));
  if (run->primary.is_held()) co_return fail(ErrorCode::unavailable, "the primary is stepping down");
  if (login.wants_standby()) run->standby.expect_reader();
  proto::LoginAnswer answer;
  if (!login.is_of_node()) {
    CO_TRY(answer, co_await with_deadline(call.deadline, prepare(*run, login)));
  }
  if (login.asks_for_password()) co_return answer.SerializeAsString();
  if (login.is_routed()) CO_TRY_STATUS(before_routed_session(run));
  if (!login.client_address().empty()) {
    const bool adds_host = number_of(run->server.group.known(), add_host) != 0;
    CO_TRY(*login.mutable_start_packet(), with_client_address(login.start_packet(), login.client_address(), adds_host));
  }
  CO_TRY(auto stream, co_await run->server.connect());
  if (!login.is_of_node()) CO_TRY_STATUS(co_await write_all(*stream, login.start_packet()));
  tasks_.spawn(run_server_end(std::make_shared<ServerEnd>(tunnels_, call.from, std::move(stream), run, login)));
  co_return answer.SerializeAsString();
}

/// Whether this server is the right one for the login, and recent enough.
Task<Status> Sessions::check_route(ServerRun& run, proto::Login& login) {
  const uint64_t usual_lag_ms = number_of(run.server.group.known(), max_lag_ms);
  if (!login.has_max_lag_ms() && usual_lag_ms != max_lag_ms.standard)
    login.set_max_lag_ms(static_cast<uint32_t>(usual_lag_ms));
  const bool may_be_stale = login.wants_standby() && !login.has_max_lag_ms();
  if (may_be_stale) co_return Status();
  if (groups_.lacks_directory()) {
    if (login.wants_standby() || !run.primary.trusts_directory(login.directory_epoch()))
      co_return fail(ErrorCode::unavailable, "the directory of databases has no majority");
    // Another instance may have got a database of this name.
    login.set_needs_database(true);
    co_return Status();
  }
  CO_TRY(const Groups::DirectoryView directory, co_await groups_.fetch_directory(directory_check_limit));
  if (directory->epoch() != login.directory_epoch())
    co_return fail(ErrorCode::wrong_epoch, "the directory has changed");
  if (!login.wants_standby()) co_return co_await run.primary.note_directory(directory->epoch());
  CO_TRY_STATUS(co_await run.standby.catch_up(login.max_lag_ms() * 1ms));
  if (context_.defects.has(defect::bound_lag_at_login)) login.clear_max_lag_ms();
  co_return Status();
}

/// Makes the role that a client without a login has named its user, if the server has that role. Yields whether it has.
static Task<Result<bool>> take_named_role(ServerRun& run, proto::Login& login) {
  if (login.named_role().empty()) co_return false;
  CO_TRY(bool is_taken, co_await run.common_role.acts_as_named(login.named_role()));
  // A role that was just created counts on a standby too, unless that is cut off or far behind.
  if (!is_taken && login.wants_standby() && run.server.group.has_majority()) {
    (void)co_await with_timeout(role_lag_limit, run.standby.catch_up(0s));
    CO_TRY(is_taken, co_await run.common_role.acts_as_named(login.named_role()));
  }
  if (!is_taken) co_return false;
  login.set_user(login.named_role());
  CO_TRY(*login.mutable_start_packet(), with_parameter(login.start_packet(), "user", login.user()));
  co_return true;
}

Task<Result<proto::LoginAnswer>> Sessions::prepare(ServerRun& run, proto::Login& login) {
  CO_TRY_STATUS(co_await check_route(run, login));
  if (!login.wants_standby()) CO_TRY_STATUS(co_await run.common_role.prepare());
  if (!login.wants_standby() && run.passwords.is_behind()) co_await run.passwords.catch_up();
  CO_TRY(const bool has_named_role, co_await take_named_role(run, login));
  // A password that was just set or revoked counts on a standby too, unless that is cut off.
  if (login.wants_standby() && login.asks_for_password() && run.server.group.has_majority())
    CO_TRY_STATUS(co_await with_timeout(role_lag_limit, run.standby.catch_up(0s)));
  CO_TRY(const RoleState role, co_await run.passwords.find(login.user()));
  const proto::SqlPassword& password = role.password;
  const bool has_password = role.has_password();
  // Only the primary ends such sessions when the role becomes a superuser again.
  if (login.wants_standby() && has_password && context_.access.rights(login.user())->superuser)
    co_return fail(ErrorCode::unavailable, "the role of a superuser has a password of SQL");
  proto::LoginAnswer answer;
  if (login.asks_for_password()) {
    if (login.needs_database() && !login.wants_standby())
      CO_TRY_STATUS(co_await run.catalog.check_database(login.database()));
    *answer.mutable_password() = password;
    co_return answer;
  }
  // The console does not ask. The gateway may have asked another server, or the password has changed since.
  if (login.has_sql_password() && (login.sql_password() != password.stored() || password.has_expired()))
    co_return fail(ErrorCode::invalid_argument, "the role has another password in PostgreSQL, or it has expired");
  // Views and queries of streams show no password, and whoever may add users could choose the name of any role.
  if (!login.has_sql_password() && role.is_older && context_.access.role(login.user()) != nullptr)
    co_return fail(ErrorCode::invalid_argument,
                   "PostgreSQL's role {0} is older than the cluster's user, and has its own password: asterism user "
                   "passwd {0} ends that password, and gives the role to the user",
                   login.user());
  if (login.replicates() && login.user() != node_user)
    CO_TRY_STATUS(co_await run.common_role.check_replication(login.user()));
  if (has_password) login.set_is_superuser(false);
  if (run.common_role.is_superuser()) login.set_is_superuser(true);
  // DROP DATABASE needs a session in another one.
  if (run.primary.disks().is_refusing() && login.database() != common_name) login.set_creates_database(false);
  CO_TRY_STATUS(co_await run.catalog.prepare(login, has_named_role || role.keeps_attribute(login.is_superuser())));
  const bool is_of_user = has_sql_passwords(context_) && login.user() != node_user;
  if (is_of_user && !login.wants_standby() && role.is_promoted != login.is_superuser())
    CO_TRY_STATUS(co_await run.passwords.note_promotion(login.user(), login.is_superuser()));
  for (const proto::Setting& setting : run.server.group.known().settings())
    if (std::ranges::count(tcp_setting_names, setting.name()) > 0) *answer.add_tcp_settings() = setting;
  co_return answer;
}

/// A server checks the key, and closes the connection when it has signalled the session.
Task<Result<Bytes>> Sessions::cancel(Bytes packet) {
  const Semaphore::Permit turn = co_await cancelling_.acquire();
  for (const ServerKeeper& keeper : servers_.all()) {
    const auto run = keeper.serving_as(keeper.report().role());
    if (!run || (*run)->sessions == 0) continue;
    const auto stream = co_await (*run)->server.connect();
    if (stream && co_await write_all(**stream, packet)) (void)co_await read_some(**stream, 1);
  }
  co_return Bytes();
}

}  // namespace asterism::databases
