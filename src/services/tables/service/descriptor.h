// The service "tables": replicated rows, served by Cassandra's protocol.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::tables {

ServiceDescriptor describe_tables();

}  // namespace asterism::tables
