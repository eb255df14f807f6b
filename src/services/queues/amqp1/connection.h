// The server's end of a connection of AMQP 1.0.
#pragma once

#include "front/clients/client_input.h"
#include "front/clients/pipeline.h"
#include "services/queues/broker/broker.h"

namespace asterism::queues::amqp1 {

/// By the first eight bytes of a connection.
bool is_spoken(BytesView header);
/// Serves the client until it has gone, and then requeues what it has not settled. The input has those eight bytes.
Task<void> serve(Broker& broker, Pipeline& pipeline, ClientInput& input);

}  // namespace asterism::queues::amqp1
