// The service "content": files that are found by their hash, for the clients of IPFS.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::content {

ServiceDescriptor describe_content();

}  // namespace asterism::content
