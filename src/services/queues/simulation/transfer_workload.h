// Clients of the simulator that move messages between queues in transactions.
#pragma once

#include "front/simulation/workload.h"

namespace asterism::queues {

std::unique_ptr<simulation::Workload> make_transfer_workload(simulation::ClientView& cluster,
                                                             simulation::Verdict& verdict, Random& plan);

}  // namespace asterism::queues
