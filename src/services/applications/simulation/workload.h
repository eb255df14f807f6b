// Applications in the simulator: a counter in Lua that is called, upgraded, moved and stopped under faults.
#pragma once

#include "front/service/service_descriptor.h"

namespace asterism::applications {

/// Checks that no instance answers once a later one has, that no acknowledged addition is lost or given twice, and that
/// a removed application leaves no state.
std::unique_ptr<simulation::Workload> make_application_workload(simulation::ClientView& cluster,
                                                                simulation::Verdict& verdict, Random& plan);

}  // namespace asterism::applications
