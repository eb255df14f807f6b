// The simulator's clients of SQS and SNS.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::queues::aws {

std::unique_ptr<simulation::Workload> make_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                    Random& plan);

}  // namespace asterism::queues::aws
