// How far the replicas of Redis's keys are behind their primaries: for READONLY, WAIT and INFO.
#pragma once

#include "services/keys/redis/groups.h"

namespace asterism::keys {

/// 0: a replica serves READONLY however stale it is.
inline constexpr ServiceSetting staleness_max_setting{
    .name = "redis_staleness_max_ms",
    .type = ServiceSetting::Type::number,
    .standard = "0",
    .most = 24 * 3600 * 1000,
    .option = "--redis-staleness-max-ms",
    .help = "After READONLY, a replica of keys that may be staler than this asks the primary (0: never)"};

/// Used by one core. Both arguments must outlive it.
class Replicas {
 public:
  Replicas(const ServiceContext& context, KeyGroups& groups);

  /// This node's replica, if it may serve a stale read now. Not to be used after a co_await.
  const Machine* for_stale_read(uint32_t group);
  /// A stale read of this node's replica; without one, of one in this datacenter if the primary is in another. Null
  /// where none serves it.
  Task<OutcomePtr> read_nearby(uint32_t group, const Calls& calls);
  /// This node's replica has everything that was acknowledged so long ago. None: that is not known of any time.
  std::optional<Duration> staleness(uint32_t group) const;
  /// Asks the primary, which lowers staleness() once the replica has what the primary has.
  Task<Status> measure(uint32_t group);
  /// The version that each replica has applied, without those that do not answer in time.
  Task<std::map<NodeId, uint64_t>> versions(uint32_t group);

  void stop() { tasks_.cancel(); }

 private:
  struct Freshness {
    std::optional<Instant> complete_at, measured_at;
    bool is_measuring = false;
    Instant next_barrier{0};
  };

  void keep_current(uint32_t group);
  Task<void> ask_for_barrier(ShardId group);
  Task<void> measure_in_background(uint32_t group);
  Task<OutcomePtr> read_own(uint32_t group, const Calls& calls);
  Task<Result<Bytes>> serve_stale_read(RpcRequest request);
  Task<Result<Bytes>> tell_version(RpcRequest request);
  Task<void> ask_version(uint32_t group, NodeId node, std::map<NodeId, uint64_t>& into);

  const ServiceContext& context_;
  KeyGroups& groups_;
  const Duration staleness_max_;
  std::array<Freshness, 1 + slot_groups_max> freshness_;
  TaskGroup tasks_;
};

}  // namespace asterism::keys
