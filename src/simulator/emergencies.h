// Runs in which disks are emptied, damaged and filled, and machines die for good at any step of a change of members.
// An operator does what `status` says; then everything must work again, and nothing may be gone that was not reported.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// The number of nodes and the emergencies follow from the seed; `faults_for` and `service` are not used.
RunResult run_emergencies(const RunOptions& options);

}  // namespace asterism::simulation
