// What is stored of share partitions, from any node: each call goes to the group's coordinator.
#pragma once

#include "front/service/discard_counter.h"
#include "front/service/service.h"
#include "services/log/groups/stored_groups.h"

namespace asterism::log {

class PartitionedLog;

/// Registers its RPC handlers. The log must outlive it.
class ShareStore {
 public:
  explicit ShareStore(PartitionedLog& log);

  PartitionedLog& log() const { return log_; }
  /// Records that were given up at their limit of deliveries.
  DiscardCounter& exhausted_records() { return exhausted_records_; }
  void report(MetricsPage& page) const;
  /// Coordinator::exchange_share(). Errors: offset_rejected; timed_out, after which a write may still take effect.
  Task<Answer<GroupOffset>> exchange(ShareExchange request, Instant deadline);

  struct Bounds {
    uint64_t start = 0, end = 0;
  };
  /// Of a partition, as its leader has them.
  Task<Result<Bounds>> bounds_of(ShardId partition, Instant deadline);

 private:
  Task<Result<Bytes>> serve_exchange(RpcRequest request);
  Task<Result<Bytes>> serve_bounds(RpcRequest request);

  PartitionedLog& log_;
  DiscardCounter exhausted_records_;
};

/// Of the share partitions that one request names.
inline constexpr size_t shares_at_once = 64;

}  // namespace asterism::log
