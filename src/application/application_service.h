// The service of applications, as a node sees it.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::application {

ServiceDescriptor describe_applications();

}  // namespace asterism::application
