// A client of OpenWire, from its login to the removal of its connection.
#pragma once

#include "services/queues/broker/client_link.h"
#include "services/queues/openwire/commands.h"

namespace asterism::queues::openwire {

/// The socket of a client. It may carry several connections, one after the other.
struct Transport {
  Pipeline& pipeline;
  ClientInput& input;
  FrameDecoder decoder{};
  Duration silence_max{0};  // 0: none

  /// None until more has arrived. A message is valid until then. Errors: corrupt.
  Result<std::optional<Command>> take_command(size_t frame_bytes_max);
};

/// Answers the command with that ConnectionInfo, serves the client, and then requeues what it has not acknowledged.
/// Returns whether the client has removed the connection, and the transport is still of use.
Task<bool> serve_connection(Broker& broker, Transport& transport, std::optional<Principal> user, const Command& login);

}  // namespace asterism::queues::openwire
