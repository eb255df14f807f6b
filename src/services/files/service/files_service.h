// The service "files": a replicated file system, served by HDFS's protocol.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism {

ServiceDescriptor describe_files();

}  // namespace asterism
