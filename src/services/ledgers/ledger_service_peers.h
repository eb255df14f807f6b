// Chooses the nodes of the cluster that a node connects to as untrusted peers.
#pragma once

#include "front/service/service.h"

namespace asterism::ledgers {

/// Where others that are up listen at this port: in a ring of all nodes those that are 1, 2, 4,
/// 8… places away, so that any two nodes are a few hops apart.
std::vector<asterism::Address> neighbours(const ServiceContext& context, const std::string& port);

/// A machine keeps a mined chain once, on the node that has its ports.
bool has_mined_chains(const NodeInfo& node);

}  // namespace asterism::ledgers
