// The routes of `asterism queue` and of the console's page.
#pragma once

#include "services/queues/broker/broker.h"

namespace asterism::queues {

/// The broker must outlive them.
std::vector<ServiceRoute> queue_routes(Broker& broker);

}  // namespace asterism::queues
