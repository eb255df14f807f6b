// The server's end of a connection of STOMP.
#pragma once

#include "gateway/client_input.h"
#include "gateway/pipeline.h"
#include "queue/broker/broker.h"

namespace asterism::queue::stomp {

/// Serves the client until it has gone, and then requeues what it has not acknowledged.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queue::stomp
