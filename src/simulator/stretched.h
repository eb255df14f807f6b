// Simulations in which a cluster is stretched over two datacenters, which are cut off and lost in turn.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// The seed chooses the machines, the witness, the distance, three services unless one is named, and the faults.
RunResult run_stretched(const RunOptions& options);

}  // namespace asterism::simulation
