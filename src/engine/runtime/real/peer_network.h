// Connects to the nodes of a cluster by host names, whose addresses may change.
#pragma once

#include "engine/runtime/real/core.h"

namespace asterism {

/// Wraps `within` so that connect() also takes host names, and resolves them each time. At most one lookup of a name is
/// in flight. Meanwhile, and if it fails, the name's last addresses are used. Successive calls rotate through the
/// addresses. Errors: also not_found. The arguments must outlive the result.
std::unique_ptr<Network> make_peer_network(RealCore& core, Network& within);

}  // namespace asterism
