// Tells the partitions and consumer groups of a decided transaction how it has ended.
#pragma once

#include "engine/cluster/rpc.h"
#include "services/log/transactions/transaction.h"

namespace asterism::log {

class PartitionedLog;

/// Any node may send the markers of any transaction, any number of times.
class Markers {
 public:
  /// Registers the RPC handlers that take markers. The log must outlive it.
  explicit Markers(PartitionedLog& log);

  /// Whether every participant has its marker on a majority of its replicas, or was deleted.
  Task<bool> send(const Transaction& transaction, Instant deadline);

 private:
  struct Round;
  Task<void> work(Round& round);
  Task<bool> send_to(ShardId group, RpcMethod method, Bytes marker, Instant deadline);
  Task<Result<Bytes>> serve_partition(RpcRequest request);
  Task<Result<Bytes>> serve_group(RpcRequest request);

  PartitionedLog& log_;
};

}  // namespace asterism::log
