// Simulations in which an operator upgrades, wipes and restarts all nodes in turn, each as soon as it has clearance.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// Nothing may be lost, and every node must get its clearance. Every third seed begins with an earlier feature level,
/// and upgrades first.
RunResult run_maintenance(const RunOptions& options);

}  // namespace asterism::simulation
