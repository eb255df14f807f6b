// Runs in which an operator upgrades, wipes and restarts all nodes in turn, each as soon as it has its clearance.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// Nothing may be lost, and every clearance must come. Each third seed begins with an earlier feature level, and
/// upgrades first.
RunResult run_maintenance(const RunOptions& options);

}  // namespace asterism::simulation
