// The service "streams": SQL views over topics, files and tables that are always up to date.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::stream {

ServiceDescriptor describe_streams();

}  // namespace asterism::stream
