// Runs with three datacenters and the clients of all services. One datacenter loses its power: every service must go on
// without it, and nothing acknowledged may be gone. Reads that need no quorum must stay in their datacenter, also in
// the lost one when it is back.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// Each datacenter has one node or more. `service` is not used.
RunResult run_datacenters(const RunOptions& options);

}  // namespace asterism::simulation
