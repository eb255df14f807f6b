// Content in the simulator: see README.md.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::content {

std::unique_ptr<simulation::Workload> make_content_workload(simulation::ClientView& cluster,
                                                            simulation::Verdict& verdict, Random& plan);

}  // namespace asterism::content
