// The service "swarms": a BitTorrent tracker, a DHT, and peers that seed and fetch the cluster's files.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::swarm {

ServiceDescriptor describe_swarms();

}  // namespace asterism::swarm
