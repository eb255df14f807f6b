// Redis's clients for the simulator.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::keys {

std::unique_ptr<simulation::Workload> make_redis_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan);

}  // namespace asterism::keys
