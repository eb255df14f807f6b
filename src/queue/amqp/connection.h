// The server's end of a connection of AMQP 0-9-1.
#pragma once

#include "gateway/client_input.h"
#include "gateway/pipeline.h"
#include "queue/broker/broker.h"

namespace asterism::queue::amqp {

/// Serves the client until it has gone, and then requeues what it has not acknowledged. The input has eight bytes.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queue::amqp
