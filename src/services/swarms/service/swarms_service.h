// The service "swarms": a BitTorrent tracker, a DHT, and peers that seed and fetch the cluster's files.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::swarms {

ServiceDescriptor describe_swarms();

}  // namespace asterism::swarms
