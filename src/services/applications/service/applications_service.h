// The service of applications, as a node sees it.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::applications {

ServiceDescriptor describe_applications();

}  // namespace asterism::applications
