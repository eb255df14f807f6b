// A node's part in a change of members: it catches up with the shards that move to it, tells the metadata log, and
// deletes what moved away.
#pragma once

#include <functional>
#include <set>

#include "engine/cluster/member.h"
#include "services/tables/coordinator/anti_entropy.h"
#include "services/tables/coordinator/coordinator.h"

namespace asterism::tables {

/// Whatever it was at when the node stopped, the metadata log says what is left to do. Used by one core.
class Mover {
 public:
  Mover(Member& member, const Schema& schema, AntiEntropy& anti_entropy, Hints& hints, Coordinator& coordinator,
        CounterLeader& counter_leader, Replica& replica);

  /// Whether no other service keeps this node in the cluster.
  using MayLeave = std::function<Task<bool>()>;
  /// Once this node serves.
  void start(MayLeave may_leave = {});

  struct Counters {
    uint64_t caught_up = 0, failed = 0, dropped_ranges = 0;
  };
  const Counters& counters() const { return counters_; }

 private:
  Task<void> run();
  Task<bool> catch_up();
  std::optional<ShardId> next();
  Task<void> catch_up_some();
  Task<void> catch_up_with(Shard shard);
  Task<void> tell_caught_up();
  Task<bool> propose(Bytes command);
  Task<void> say_ready();
  bool stores_former_counters() const;
  Task<bool> drop_former();
  bool leaving() const;
  std::vector<ShardId> chosen(bool (Mover::*choice)(const Shard&) const) const;
  bool has_to_catch_up(const Shard& shard) const;
  bool has_left(const Shard& shard) const;

  NodeId self_;
  Executor& executor_;
  MetadataService& metadata_;
  const ClusterState& cluster_;
  const Schema& schema_;
  AntiEntropy& anti_entropy_;
  Hints& hints_;
  Coordinator& coordinator_;
  CounterLeader& counter_leader_;
  Replica& replica_;
  Log log_;
  MayLeave may_leave_;
  Counters counters_;
  std::vector<ShardId> waiting_;                      // to be caught up with
  uint64_t listed_at_ = 0;                            // the metadata's index that `waiting_` was made at
  std::set<ShardId> taken_;                           // being caught up with, not told yet, or failed
  std::vector<std::pair<ShardId, Epoch>> caught_up_;  // and not told yet
  size_t working_ = 0;                                // tasks that have a shard
  bool telling_ = false, told_any_ = false;
  WaitQueue news_;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
