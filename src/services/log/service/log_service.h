// The service "log": topics and partitions, served by Kafka's protocol.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::log {

ServiceDescriptor describe_log();

}  // namespace asterism::log
