// The port of SQS and SNS.
#pragma once

#include "queue/broker/broker.h"

namespace asterism::queue::aws {

/// Serves until it is destroyed. The broker must outlive it.
std::unique_ptr<HttpServer> serve(Broker& broker, std::unique_ptr<Listener> listener);

}  // namespace asterism::queue::aws
