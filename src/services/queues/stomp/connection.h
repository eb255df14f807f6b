// The server's end of a connection of STOMP.
#pragma once

#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::stomp {

/// Serves the client until it has gone, and then requeues what it has not acknowledged.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queues::stomp
