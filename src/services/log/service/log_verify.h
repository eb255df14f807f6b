// Compares what the replicas of each partition hold.
#pragma once

#include "services/log/partitions/partitioned_log.h"

namespace asterism::log {

/// Used by one core; the log must outlive it.
class LogVerifier {
 public:
  /// Registers its RPC handler.
  explicit LogVerifier(PartitionedLog& log);

  /// Reads all records of all replicas. A comparison that fails counts as a difference. Each in words.
  Task<std::vector<std::string>> verify(Instant deadline);

 private:
  struct Range {
    uint64_t from = 0, to = 0, generation = 0;
  };

  Task<Result<Bytes>> serve_digest(RpcRequest request);
  Task<std::vector<std::string>> verify_partition(std::string what, ShardId group, Duration& patience, Instant deadline,
                                                  int attempts);
  Task<Result<Bytes>> ask(NodeId node, ShardId group, Range range, Instant deadline);

  PartitionedLog& log_;
};

}  // namespace asterism::log
