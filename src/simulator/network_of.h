// How a run puts a wrapper between a simulated node and its machine's network.
#pragma once

#include <functional>

#include "engine/runtime/sim/machine.h"

namespace asterism::simulation {

/// The network that a process on the machine uses. It must outlive the process.
using NetworkOf = std::function<Network&(sim::Machine&)>;

}  // namespace asterism::simulation
