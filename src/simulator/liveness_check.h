// The check of liveness: after the last fault, everything that was begun ends and every group works again.
#pragma once

#include "simulator/cluster.h"

namespace asterism::simulation {

/// The first thing that is not at rest, in words; empty where all nodes serve, no change of members is under way, each
/// group has a leader and all its replicas as whole voters, and no node holds more entries in memory than its share.
std::string find_unsettled(SimulatedCluster& cluster, uint64_t entry_bytes_most);

/// Tells the story what each node knows of the groups, at the end of a run that failed.
void tell_of_nodes(SimulatedCluster& cluster);

}  // namespace asterism::simulation
