// The routes by which the command line follows another server, and keeps one up to date. A request may be sent again,
// to any node, unless it says otherwise. The server must outlive them.
#pragma once

#include "services/keys/redis/server.h"

namespace asterism::keys {

/// POST /keys/follow {"cluster"} with an upload (../upload.h) of a proto::Follow. Each write goes to its group. A
/// message that begins, ends or has no writes goes to all groups of the keyspace. Answers {} when all is applied.
ServiceRoute follow_route(Server& server);

/// POST /keys/write {"cluster", "database"} with an upload of one packed command that adds to a key, and is too large
/// for /keys/run. Answers {}. It must not be sent again.
ServiceRoute write_route(Server& server);

/// POST /keys/changes {"cluster", "holder": a random number} subscribes to the names of changed keys, and answers
/// {"groups": [{group, after}]}. With "after": [those numbers] it renews the subscription, which lasts
/// Machine::holder_lease, and each group may also have `names` (sized, in base64), `all` (any key may have changed),
/// and `more` (changes from before the request remain). 404: changes are lost.
ServiceRoute changes_route(Server& server);

}  // namespace asterism::keys
