// The service "databases": PostgreSQL in the cluster's care.
#pragma once

#include "front/service/service_descriptor.h"
#include "services/databases/settings.h"

namespace asterism::databases {

ServiceDescriptor describe_databases();

}  // namespace asterism::databases
