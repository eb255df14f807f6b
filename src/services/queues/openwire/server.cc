#include "services/queues/openwire/server.h"

#include "engine/runtime/timeout.h"
#include "services/queues/openwire/connection.h"

namespace asterism::queues::openwire {

namespace {

constexpr size_t login_frame_bytes_max = 64 << 10;
constexpr Duration keep_alive_interval_least = 100ms;

/// Passes over those that ask for nothing.
Task<Result<Command>> next_command(Transport& transport) {
  while (true) {
    CO_TRY(std::optional<Command> command, transport.take_command(login_frame_bytes_max));
    if (!command) {
      CO_TRY_STATUS(co_await transport.input.receive(transport.silence_max));
      continue;
    }
    CO_TRY_STATUS(command->support);
    const auto& body = command->body;
    if (!std::holds_alternative<KeepAliveInfo>(body) && !std::holds_alternative<NoEffect>(body))
      co_return std::move(*command);
  }
}

/// A client logs in when its application first uses the connection, so the time is limited only where logins count.
Task<Result<Command>> await_login(Broker& broker, Transport& transport) {
  if (broker.context.logins == nullptr) co_return co_await next_command(transport);
  co_return co_await with_timeout(ClientLink::handshake_limit, next_command(transport));
}

Task<Result<std::optional<Principal>>> log_in(Broker& broker, const ConnectionInfo& info, Address from) {
  if (info.client_id.empty() || info.client_id.size() > name_bytes_max)
    co_return fail(ErrorCode::invalid_argument, "a client id has 1 to {} bytes", name_bytes_max);
  CO_TRY(std::optional<Principal> user, co_await broker.log_in(info.user, info.password, std::move(from)));
  CO_TRY_STATUS(co_await broker.open(Bytes(Topology::default_vhost)));
  co_return user;
}

/// Errors: what the client is told in a ConnectionError.
Task<Status> serve_connections(Broker& broker, Transport& transport) {
  while (true) {
    transport.pipeline.flush();
    const Result<Command> login = co_await await_login(broker, transport);
    if (!login) co_return is_refusal(login.error()) ? fail(login.error()) : Status();
    if (std::holds_alternative<ShutdownInfo>(login->body)) co_return Status();
    const auto* info = std::get_if<ConnectionInfo>(&login->body);
    if (info == nullptr) co_return fail(ErrorCode::invalid_argument, "the first command must be ConnectionInfo");
    const auto user = co_await log_in(broker, *info, transport.pipeline.stream().remote_address());
    if (!user) {
      // Without a response, a client with failover tries another node.
      if (is_refusal(user.error()) || !info->has_failover)
        append_response(transport.pipeline.output(), login->id, JavaException::of(user.error()));
      co_return Status();
    }
    if (!co_await serve_connection(broker, transport, *user, *login)) co_return Status();
  }
}

}  // namespace

Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input) {
  Transport transport{.pipeline = pipeline, .input = input};
  const Result<Command> first = co_await with_timeout(ClientLink::handshake_limit, next_command(transport));
  const auto* format = first ? std::get_if<WireFormatInfo>(&first->body) : nullptr;
  if (format == nullptr) co_return;
  append_wire_format(pipeline.output());
  if (format->version < protocol_version) {
    const Error why{ErrorCode::unsupported, "only version 12 of OpenWire is supported: use a newer client"};
    co_return append_connection_error(pipeline.output(), JavaException::of(why));
  }
  append_broker_info(pipeline.output(), "asterism");
  TaskGroup keep_alives(broker.context.executor);
  if (format->inactivity > 0s) {
    transport.silence_max = format->inactivity + first_keep_alive_delay;
    Bytes frame;
    append_keep_alive(frame);
    const Duration every = std::max(format->inactivity / 3, keep_alive_interval_least);
    keep_alives.spawn(ClientLink::send_heartbeats(pipeline, every, std::move(frame)));
  }
  if (const Status served = co_await serve_connections(broker, transport); !served)
    append_connection_error(pipeline.output(), JavaException::of(served.error()));
}

}  // namespace asterism::queues::openwire
