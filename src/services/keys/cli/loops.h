// Keeps an import and an export from running between this cluster and one Redis at the same time. Each would pass the
// other's writes and flushes back, until both sides have lost their keys.
#pragma once

#include "services/keys/cli/keys_client.h"
#include "services/keys/cli/redis_connection.h"

namespace asterism {

// The connections must be open. Errors of all functions: those of KeysClient and RedisConnection.

/// Call this before an export. Errors also: invalid_argument, if an `import --follow` copies from that Redis to here.
Task<Status> check_no_import_follows(KeysClient& cluster, RedisConnection& target);
/// Names the connection of an `export --follow`, for check_no_export_follows(). A refusal by Redis is ignored.
Task<Status> announce_export(KeysClient& cluster, RedisConnection& target);
/// Call this before an import. Errors also: invalid_argument, if an `export --follow` copies this cluster to that
/// Redis. The check passes if Redis refuses CLIENT LIST.
Task<Status> check_no_export_follows(KeysClient& cluster, RedisConnection& source);

}  // namespace asterism
