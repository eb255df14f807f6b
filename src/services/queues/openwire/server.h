// The server's end of a socket of OpenWire: the wire format, keep-alive and logins.
#pragma once

#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::openwire {

/// By the first byte, which is the highest of a frame's size.
inline bool is_spoken(BytesView first_bytes) { return first_bytes.starts_with('\0'); }
/// Serves the client until it has gone.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queues::openwire
