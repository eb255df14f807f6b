// The simulator's clients of SQS and SNS.
#pragma once

#include "gateway/service_descriptor.h"

namespace asterism::queue::aws {

std::unique_ptr<simulation::Workload> make_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                    Random& plan);

}  // namespace asterism::queue::aws
