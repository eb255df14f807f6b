// The routes by which the console and the command line reach Redis's keys.
//
// POST /keys/run {"commands": [["SET", "a", "1"], …], "database": 0, "cluster": false} answers {"replies": […],
// "database": the selected one afterwards}. Arguments are words (json_word.h). A reply is a word, a number, null, an
// array, {"status": …} or {"error": …}. The commands are a pipeline and no transaction: see command_batch.h.
//
// POST /keys/overview {} answers {"databases": [{number, keys, expiring}], "groups": [{group, first_slot, last_slot,
// exists, primary, replicas: [{node, behind}], keys, version, error}]}, and creates no group. Group 0 has no slots. A
// replica that does not answer has no `behind`; a group without a majority has `error` in place of its numbers.
// A group may also have `load` (requests a second), `is_hot`, and `hot_keys`: [{name, share}].
// While an import writes to it, it has `followed`: see follow::source_of(). The answer's `cluster` is a text that no
// other cluster has.
//
// POST /keys/snapshot {"cluster": false} answers {"groups": […]}, those that exist. With {"group", "with_functions"} it
// answers {"records": the first of an RDB file in base64, "keys", "version", "node", "id"}. The same with that node and
// id answers with the next records, until there is no id. With "names": [words] the snapshot has only those keys.
//
// move_routes.h has two more.
#pragma once

#include "services/keys/redis/server.h"

namespace asterism::keys {

/// The server must outlive them.
std::vector<ServiceRoute> redis_routes(Server& server);

}  // namespace asterism::keys
