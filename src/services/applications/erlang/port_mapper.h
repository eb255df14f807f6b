// epmd, which tells the port of an Erlang node: served by this node, or by another program that has its port.
#pragma once

#include <map>

#include "engine/base/log.h"
#include "engine/ports/random.h"
#include "front/clients/connections.h"
#include "services/applications/erlang/handshake.h"

namespace asterism::applications {

class PortMapper {
 public:
  static constexpr uint16_t standard_port = 4369;

  /// The arguments must outlive it.
  PortMapper(Executor& executor, Network& network, Random& random, Log log);

  /// A taken port is no error: announce() then registers with the program that has it. Errors: io.
  Status listen(const Address& address);
  /// Makes this node known, once.
  void announce(PortEntry own);
  void stop();
  /// The port at which epmd is expected on every host.
  uint16_t port() const { return address_.port != 0 ? address_.port : standard_port; }

 private:
  Status serve_port();
  Task<void> serve(std::unique_ptr<Stream> stream);
  Task<void> stay_registered(PortEntry own);
  Task<Status> register_elsewhere(const PortEntry& own);

  Network& network_;
  Random& random_;
  Log log_;
  Address address_;
  bool serving_ = false;
  std::map<std::string, PortEntry> entries_;
  Connections connections_;
  TaskGroup tasks_;
};

/// Asks the epmd at this address. Errors: not_found, and those of the network.
Task<Result<uint16_t>> look_up_port(Network& network, Address mapper, std::string name);

}  // namespace asterism::applications
