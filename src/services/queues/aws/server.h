// The port of SQS and SNS.
#pragma once

#include "services/queues/broker/broker.h"

namespace asterism::queues::aws {

/// Serves until it is destroyed. The broker must outlive it.
std::unique_ptr<HttpServer> serve(Broker& broker, std::unique_ptr<Listener> listener);

}  // namespace asterism::queues::aws
