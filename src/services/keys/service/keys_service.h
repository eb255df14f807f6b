// The service keys: Redis's and ZooKeeper's protocols on consensus groups.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::keys {

ServiceDescriptor describe_keys();

}  // namespace asterism::keys
