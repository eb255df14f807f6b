// The service "queues".
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::queues {

ServiceDescriptor describe_queues();

}  // namespace asterism::queues
