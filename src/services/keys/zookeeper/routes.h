// The routes by which the console and the commands browse and import znodes (docs/internals/zookeeper.md#routes).
//
// POST /keys/znodes/import is for superusers. {} answers {"empty"}, and {"clear": true} deletes all znodes first. An
// upload (../upload.h) of a Command.Restore adds its znodes together; sending it again changes nothing.
#pragma once

#include "services/keys/zookeeper/server.h"

namespace asterism::keys::zookeeper {

/// The server must outlive them. Browsing creates no group.
std::vector<ServiceRoute> znode_routes(Server& server);

}  // namespace asterism::keys::zookeeper
