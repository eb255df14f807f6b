// The service "jobs".
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::computing {

ServiceDescriptor describe_jobs();

}  // namespace asterism::computing
