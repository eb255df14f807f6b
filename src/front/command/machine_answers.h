// Operators see machines: the answers of a machine's nodes as one.
#pragma once

#include "front/command/ask_nodes.h"

namespace asterism {

/// One answer for each machine: that of its first node, with the others in `further`. In its status, amounts and rates
/// are sums over the nodes, and latencies those of the slowest. Cores that are being added are left out.
std::vector<NodeAnswer> by_machine(const std::vector<NodeAnswer>& nodes);

}  // namespace asterism
