// The service "ledgers": chains that the clients of their protocols believe in.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::ledger {

ServiceDescriptor describe_ledgers();

}  // namespace asterism::ledger
