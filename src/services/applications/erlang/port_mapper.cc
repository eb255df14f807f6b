#include "services/applications/erlang/port_mapper.h"

#include <algorithm>

#include "engine/base/ascii.h"
#include "engine/ports/loopback.h"
#include "engine/runtime/timeout.h"
#include "front/clients/stream_tasks.h"
#include "services/applications/erlang/wire.h"

namespace asterism::applications {

constexpr size_t mapper_connections_max = 256;
constexpr Duration mapper_request_limit = 5s, register_again_after = 2s;

PortMapper::PortMapper(Executor& executor, Network& network, Random& random, Log log)
    : network_(network),
      random_(random),
      log_(std::move(log)),
      connections_(executor, network, mapper_connections_max),
      tasks_(executor) {}

Status PortMapper::serve_port() {
  TRY_STATUS(
      connections_.listen(address_, [this](std::unique_ptr<Stream> stream) { return serve(std::move(stream)); }));
  serving_ = true;
  return {};
}

Status PortMapper::listen(const Address& address) {
  address_ = address;
  const Status served = serve_port();
  return served || served.error().code == ErrorCode::already_exists ? Status() : served;
}

void PortMapper::announce(PortEntry own) {
  entries_[own.name] = own;
  if (!serving_ && address_.port != 0) tasks_.spawn(stay_registered(std::move(own)));
}

void PortMapper::stop() {
  tasks_.cancel();
  connections_.stop();
}

Task<void> PortMapper::stay_registered(PortEntry own) {
  for (bool told = false; !serve_port(); co_await sleep_for(register_again_after)) {
    const Status ended = co_await register_elsewhere(own);
    if (!ended && !std::exchange(told, true))
      log_.warning("{} is not registered with the epmd at {}: {}", own.name, address_.to_string(),
                   ended.error().message);
  }
}

/// Ends when the registration does.
Task<Status> PortMapper::register_elsewhere(const PortEntry& own) {
  CO_TRY(auto stream, co_await connect(network_, address_));
  Wire wire(std::move(stream));
  CO_TRY_STATUS(co_await write(wire.stream(), encode_port_request({PortRequest::Kind::alive, own})));
  CO_TRY_STATUS(co_await with_timeout(mapper_request_limit, wire.fill(2)));
  if (wire.buffered()[1] != 0) co_return fail(ErrorCode::already_exists, "another node has the name");
  // An epmd that ends is no failure: the next attempt takes its port, or finds its successor.
  (void)co_await wire.fill(encode_alive_response(0).size() + 1);
  co_return Status();
}

Task<void> PortMapper::serve(std::unique_ptr<Stream> stream) {
  const std::string from = stream->remote_address().host;
  Wire wire(std::move(stream));
  const auto packet = co_await with_timeout(mapper_request_limit, wire.packet());
  const auto request = decode_port_request(packet.value_or(""));
  if (!request) co_return;
  const std::string& name = request->entry.name;
  Bytes response;
  bool registered = false;
  if (request->kind == PortRequest::Kind::names) {
    ByteWriter(response).u32_be(address_.port);
    for (const auto& [known, entry] : entries_) response += fmt::format("name {} at port {}\n", known, entry.port);
  } else if (request->kind == PortRequest::Kind::port) {
    const auto found = entries_.find(name);
    response = encode_port_response(found != entries_.end() ? &found->second : nullptr);
  } else {
    registered = (is_loopback(from) || from == address_.host) && entries_.emplace(name, request->entry).second;
    response =
        encode_alive_response(registered ? std::optional<uint32_t>(random_.between(4, INT32_MAX)) : std::nullopt);
  }
  const Status sent = co_await with_timeout(mapper_request_limit, write_all(wire.stream(), std::move(response)));
  if (!registered) co_return;
  if (sent) (void)co_await wire.fill(wire.buffered().size() + 1);
  entries_.erase(name);
}

Task<Result<uint16_t>> look_up_port(Network& network, Address mapper, std::string name) {
  CO_TRY(auto stream, co_await connect(network, mapper));
  Wire wire(std::move(stream));
  CO_TRY_STATUS(co_await write(wire.stream(), encode_port_request({PortRequest::Kind::port, {std::move(name)}})));
  (void)co_await wire.fill(4);
  co_return decode_port_response(wire.buffered());
}

}  // namespace asterism::applications
