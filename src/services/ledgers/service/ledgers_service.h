// The service "ledgers": chains that the clients of their protocols believe in.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::ledgers {

ServiceDescriptor describe_ledgers();

}  // namespace asterism::ledgers
