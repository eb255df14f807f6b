// Lets all processes of a machine serve one port. One process listens, and passes the accepted sockets round-robin, by
// SCM_RIGHTS. With SO_REUSEPORT, a second cluster on the same port would silently take half of the clients.
#pragma once

#include <functional>

#include "engine/ports/network.h"

namespace asterism {

class RealCore;

/// Returns a network whose listeners share connections evenly between this process and those of `folders`. This process
/// also keeps the share of a process that does not listen on the port, or is slow to accept.
std::unique_ptr<Network> make_dealing_network(RealCore& core, std::vector<std::string> folders);
/// Returns a network whose listeners get their connections from the dealing process, through a Unix socket in `folder`.
/// On ports for which `is_own_port` is true, it listens in the ordinary way.
std::unique_ptr<Network> make_taking_network(RealCore& core, std::string folder,
                                             std::function<bool(uint16_t)> is_own_port);

}  // namespace asterism
