// An input's position in the log of each shard of a database. Pure.
#pragma once

#include <vector>

#include "services/streams/flow/flow.pb.h"

namespace asterism::streams {

/// One log position for each shard.
using LogPositions = std::vector<uint64_t>;

/// Returns how many shards the input has begun to read. These are always the first shards.
inline size_t shards_begun(const proto::LogProgress& log) { return 1 + static_cast<size_t>(log.further_shards_size()); }

inline const proto::LogProgress& in_shard(const proto::LogProgress& log, size_t shard) {
  return shard == 0 ? log : log.further_shards(static_cast<int>(shard - 1));
}
inline proto::LogProgress& in_shard(proto::LogProgress& log, size_t shard) {
  return shard == 0 ? log : *log.mutable_further_shards(static_cast<int>(shard - 1));
}

inline LogPositions positions_of(const proto::LogProgress& log) {
  LogPositions positions;
  for (size_t shard = 0; shard < shards_begun(log); ++shard) positions.push_back(in_shard(log, shard).position());
  return positions;
}

/// Returns how many changes the input has taken from transactions that it has read only in part.
inline uint64_t torn_changes(const proto::LogProgress& log) {
  uint64_t count = 0;
  for (size_t shard = 0; shard < shards_begun(log); ++shard) count += in_shard(log, shard).changes_taken();
  return count;
}

}  // namespace asterism::streams
