// The server's end of a connection of AMQP 0-9-1.
#pragma once

#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::amqp {

/// Serves the client until it has gone, and then requeues what it has not acknowledged. The input has eight bytes.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queues::amqp
