// Runs in which one machine is sick but alive: it must step aside, all services must go on, and it must return.
#pragma once

#include "simulator/run.h"

namespace asterism::simulation {

/// Seeds take the kinds of sickness in turn: a disk that hangs, syncs of 2 s, a full disk, a wrong clock, a link that
/// is cut one way, and slow syncs on all machines, of which none may step aside. `service` is not used.
RunResult run_sickness(const RunOptions& options);

}  // namespace asterism::simulation
