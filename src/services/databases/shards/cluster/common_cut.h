// A moment on each shard at which no transaction has committed only in part. See
// docs/internals/database-shards.md#backups.
#pragma once

#include "services/databases/proxy/sessions.h"

namespace asterism::databases::shards {

/// A shard's WAL up to a position, as the name of a backup's part.
struct ShardCut {
  std::string instance;
  uint64_t timeline = 0, position = 0;
  uint64_t id = 0;  // the same for all shards of one cut; not 0

  std::string text() const;
  static std::optional<ShardCut> parse(std::string_view text);
  /// Returns the instance as it was at the cut. Errors: wrong_epoch, after a failover or if that history is gone.
  Result<Instance> of(Instance later) const;
};

/// Finds a cut of all shards. Commits across shards wait meanwhile, so the caller must limit the time.
Task<Result<std::vector<ShardCut>>> find_common_cut(Executor& executor, Groups& groups, Sessions& sessions,
                                                    std::vector<Directory::Entry> shards);

}  // namespace asterism::databases::shards
