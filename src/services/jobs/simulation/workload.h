// Jobs in the simulator: built-in jobs over many small splits, by the routes that the command uses.
//
// A job that was accepted succeeds, once. Its output is right, counts each input line once, and is either absent or
// complete at every moment.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::jobs {

std::unique_ptr<simulation::Workload> make_job_workload(simulation::ClientView& cluster, simulation::Verdict& verdict,
                                                        Random& plan);

}  // namespace asterism::jobs
