// A node's network port that reads along, and names the messages that matter to a story.
#pragma once

#include "simulator/stories/recorder.h"

namespace asterism::simulation {

/// Notes what the machine sends to other nodes, and what it exchanges with clients. Pings, heartbeats and other upkeep
/// are left out. The arguments must outlive the network and its streams.
std::unique_ptr<Network> tap_network(sim::Machine& machine, Recorder& recorder);

}  // namespace asterism::simulation
