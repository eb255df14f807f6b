// The service "log": topics and partitions, served by Kafka's protocol.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::messaging {

ServiceDescriptor describe_log();

}  // namespace asterism::messaging
