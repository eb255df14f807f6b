// The service "streams": SQL views over topics, files and tables that are always up to date.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::streams {

ServiceDescriptor describe_streams();

}  // namespace asterism::streams
