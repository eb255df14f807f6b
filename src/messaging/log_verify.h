// Compares what the replicas of each partition hold.
#pragma once

#include "messaging/partitioned_log.h"

namespace asterism::messaging {

/// Used by one core; the log must outlive it.
class LogVerifier {
 public:
  /// Registers its RPC handler.
  explicit LogVerifier(PartitionedLog& log);

  /// Reads all records of all replicas. A comparison that fails counts as a difference. Each in words.
  Task<std::vector<std::string>> verify(Instant deadline);

 private:
  Task<Result<Bytes>> serve_digest(RpcRequest request);
  Task<std::vector<std::string>> verify_partition(std::string what, ShardId group, Duration& patience,
                                                  Instant deadline);
  Task<Result<Bytes>> ask(NodeId node, ShardId group, uint64_t from, uint64_t to, Instant deadline);

  PartitionedLog& log_;
};

}  // namespace asterism::messaging
