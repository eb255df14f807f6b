// Objects in the simulator: counters and timers, of which none is lost and no two instances answer.
#pragma once

#include "front/simulation/workload.h"

namespace asterism::applications::objects {

std::unique_ptr<simulation::Workload> make_object_workload(simulation::ClientView& cluster,
                                                           simulation::Verdict& verdict);

}  // namespace asterism::applications::objects
