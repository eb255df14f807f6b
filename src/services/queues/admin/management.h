// The part of RabbitMQ's management API that client libraries and definitions files need.
#pragma once

#include "services/queues/broker/broker.h"

namespace asterism::queues {

/// Serves at once. The broker must outlive it.
std::unique_ptr<HttpServer> serve_management(Broker& broker, std::unique_ptr<Listener> listener);

}  // namespace asterism::queues
