// The service "jobs".
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::jobs {

ServiceDescriptor describe_jobs();

}  // namespace asterism::jobs
