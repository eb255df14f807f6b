// Keeps an import and an export from running between this cluster and one Redis at the same time. Each would pass the
// other's writes and flushes back, until both sides have lost their keys.
#pragma once

#include "services/keys/cli/keys_client.h"
#include "services/keys/cli/redis_connection.h"

namespace asterism {

// The connections are open. Errors of all: those of KeysClient and RedisConnection.

/// Before an export. Errors also: invalid_argument, if an import follows that Redis into this cluster.
Task<Status> check_no_import_follows(KeysClient& cluster, RedisConnection& target);
/// Names the connection of an export that follows, for check_no_export_follows(). Redis may refuse that in silence.
Task<Status> announce_export(KeysClient& cluster, RedisConnection& target);
/// Before an import. Errors also: invalid_argument, if an export of this cluster follows into that Redis. It cannot
/// tell where Redis refuses CLIENT LIST.
Task<Status> check_no_export_follows(KeysClient& cluster, RedisConnection& source);

}  // namespace asterism
