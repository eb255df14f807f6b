// The routes by which the console and the command line browse znodes: see docs/zookeeper.md.
#pragma once

#include "services/keys/zookeeper/server.h"

namespace asterism::keys::zookeeper {

/// The server must outlive them. They create no group.
std::vector<ServiceRoute> znode_routes(Server& server);

}  // namespace asterism::keys::zookeeper
