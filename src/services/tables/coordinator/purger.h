// Finds out when tombstones and expired cells of a shard may be forgotten, tells its replicas, and forgets them here.
#pragma once

#include <map>
#include <set>

#include "engine/cluster/member.h"
#include "services/tables/coordinator/coordinator.h"

namespace asterism::tables {

struct PurgerOptions {
  /// Counts where a table's gc_grace_seconds are fewer: clocks differ, and requests may be late.
  Duration least_grace = std::chrono::minutes(1);
  /// For the Paxos state of a partition after its last use. Clocks must differ by less.
  Duration paxos_grace = std::chrono::hours(3);
  /// Between a comparison of replicas and what it permits: whatever saw one of them before it is over by then.
  Duration delay = std::chrono::minutes(1);
  /// Between two purges of a shard.
  Duration again_after = std::chrono::minutes(10);
  /// How old a write is taken to be that may wait on a member which cannot be asked and has never held the shard. More
  /// than the windows of hints and of batches together, after which that member drops the write.
  Duration bystander_hold = std::chrono::hours(7);
  Defects defects;
};

/// Used by one core. Registers its RPC handlers.
///
/// The node that compares a shard's replicas asks, after a comparison in which all took part, every member of the
/// cluster how old the oldest write is that still waits there. What was deleted or expired before the comparison began
/// and before that write, by the table's grace, is on every replica, and nothing older can arrive. Only the
/// shard's present and former replicas must answer. It tells the
/// replicas after PurgerOptions::delay; each of them forgets in its own time (docs/internals/replication.md).
class Purger {
 public:
  Purger(PurgerOptions options, Member& member, const Schema& schema, ReplicaService& service, Replica& replica,
         Coordinator& coordinator);
  ~Purger();

  // For the comparison of replicas.

  /// Up to when deletions do not count when this replica is compared: others may have forgotten them.
  int64_t until_s(const Shard& shard, uint32_t table) const;
  /// The same for a comparison by a node that was told no limit.
  int64_t latest_until_s(const Table& table) const;
  /// A replica has something that was deleted, or expires, at `first_s`, and nothing earlier.
  void found(ShardId shard, uint32_t table, int64_t first_s);
  /// The shard, as it was when that began, has been compared: all replicas that are up have what any of them had.
  Task<void> compared(Shard shard, Instant began);

  struct Counters {
    uint64_t sweeps = 0, keys = 0;  // over a table's part in a shard; of which something was forgotten
  };
  const Counters& counters() const { return counters_; }

 private:
  struct Permit {
    Epoch epoch;
    Instant at;
    int64_t until_s = purge_nothing;  // without any table's grace
    bool used = false;
  };
  using Firsts = std::map<uint32_t, int64_t>;  // by table

  int64_t grace_s(const Table& table) const;
  bool must_answer(const Shard& shard, NodeId member) const;
  bool steady(const Shard& shard, Instant since) const;
  std::vector<std::pair<uint32_t, int64_t>> due(const Shard& shard, const Firsts& firsts, int64_t until_s) const;
  Task<Result<int64_t>> commit_proposals(const Shard& shard, Instant deadline);
  Task<Result<int64_t>> commit_proposals(TablePtr table, KeyValueStore::Iterator states, Instant deadline);
  Task<Result<Duration>> ask_all(const Shard& shard, Instant deadline);
  Task<void> tell(const Shard& shard, const std::vector<std::pair<uint32_t, int64_t>>& tables);
  Status check(const RequestView& view) const;
  Result<bool> stores_left_rows(const Shard& shard) const;
  std::vector<std::pair<Bytes, Bytes>> ranges_of(const Shard& shard) const;
  Task<Result<Bytes>> serve_oldest_waiting(RpcRequest request);
  Task<Result<Bytes>> serve_purge(RpcRequest request);
  Task<void> sweep_all();
  Task<Status> sweep(ShardId id, uint32_t table);
  struct Sweep;
  Status look(Sweep& sweep, std::vector<Replica::Purged>& found);

  PurgerOptions options_;
  NodeId self_;
  Executor& executor_;
  Rpc& rpc_;
  MetadataService& metadata_;
  const ClusterState& cluster_;
  const Schema& schema_;
  Liveness& liveness_;
  ReplicaService& service_;
  Replica& replica_;
  Coordinator& coordinator_;
  Log log_;
  Instant started_;
  std::map<NodeId, Instant> changed_at_;  // when a member last went up or down for this node
  std::map<ShardId, Firsts> firsts_;
  std::map<ShardId, Permit> permits_;
  std::set<std::pair<ShardId, uint32_t>> to_sweep_;
  Counters counters_;
  WaitQueue news_;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
