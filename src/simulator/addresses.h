// Simulations in which nodes restart at new addresses or at one another's, and in which copies of nodes are started.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// The cluster must form again after each move, no copy may count as a member, and nothing acknowledged may be lost.
/// The seed selects the services under load, unless `service` names one.
RunResult run_addresses(const RunOptions& options);

}  // namespace asterism::simulation
