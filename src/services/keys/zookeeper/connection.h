// The server's end of a client's connection.
#pragma once

#include "services/keys/zookeeper/server.h"

namespace asterism::keys::zookeeper {

/// Answers a four-letter word, or serves a session until the client leaves or the leader has not renewed the session
/// for two thirds of its timeout. The session outlives the connection.
Task<void> serve_connection(Server& server, std::unique_ptr<Stream> stream);

}  // namespace asterism::keys::zookeeper
