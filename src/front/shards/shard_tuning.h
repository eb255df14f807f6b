// The part of a node's tuning that the service of shards sees.
#pragma once

#include "engine/base/defects.h"
#include "engine/base/time.h"
#include "front/access/audit.h"

namespace asterism {

struct ShardTuning {
  /// Up to three and a half times as much while flushes lag behind writes and the caches leave their memory to it.
  uint64_t memtable_bytes = 16 << 20;
  uint64_t block_cache_bytes = 32 << 20;
  uint64_t row_cache_bytes = 24 << 20;
  uint64_t slice_cache_bytes = 16 << 20;
  uint64_t caches_bytes = 24 << 20;  // of rows and slices together
  /// Of writes that wait for the log, and again of those that wait for the tables.
  uint64_t pending_bytes = 16 << 20;
  /// RocksDB compacts in threads of its own. Off in the simulator, where runs must repeat exactly.
  bool background_compaction = true;
  /// Between two shards that are compared with their other replicas.
  Duration repair_pause = 500ms;
  /// Before a shard that was found equal and was not written here since is compared again.
  Duration repair_again_after = std::chrono::minutes(10);
  /// See PurgerOptions.
  Duration purge_least_grace = std::chrono::minutes(1);
  Duration purge_paxos_grace = std::chrono::hours(3);
  Duration purge_delay = std::chrono::minutes(1);
  Defects defects;
  /// Where logins and changes of schemas and users are recorded.
  Audit audit;
};

}  // namespace asterism
