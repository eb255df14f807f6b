// Clients of queues for the simulator.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::queues {

std::unique_ptr<simulation::Workload> make_queue_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                          Random& plan);

}  // namespace asterism::queues
