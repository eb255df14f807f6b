// The service keys: Redis's and ZooKeeper's protocols on consensus groups.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::keys {

ServiceDescriptor describe_keys();

}  // namespace asterism::keys
