// The background comparison that makes replicas equal: hash trees over token ranges, then the rows that differ.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "engine/base/pace.h"
#include "engine/cluster/member.h"
#include "services/tables/coordinator/purger.h"

namespace asterism::tables {

struct AntiEntropyOptions {
  /// A pause between two shards. It is longer where hashing them took long, here or for other nodes: comparisons take a
  /// twentieth of the core at most.
  Duration pause = 500ms;
  /// A shard that was found equal and has not been written since is not compared again before this.
  Duration again_after = std::chrono::minutes(10);
  Defects defects;
};

/// Two replicas of a shard that differ, as verify() reports them.
struct Difference {
  ShardId shard;
  std::string keyspace, table;
  NodeId a, b;
  uint64_t ranges = 0;  // token ranges in which they differ
  std::string what;     // where a replica could not be asked
};

/// The storage keys of a token range, as one or (where it goes round) two runs [from, to).
std::vector<std::pair<Bytes, Bytes>> key_runs(uint32_t table, TokenRange range);

/// Used by one core. Registers its RPC handlers.
class AntiEntropy {
 public:
  AntiEntropy(AntiEntropyOptions options, Member& member, const Schema& schema, ReplicaService& service,
              Replica& replica, Purger& purger);
  ~AntiEntropy();

  /// Begins to go round the shards whose first live replica this node is.
  void start();
  /// Compares all replicas of every shard, without changing anything. With `patience` it looks again for about that
  /// long, and reports only ranges that differ each time: writes in flight make them differ for a moment.
  Task<Result<std::vector<Difference>>> verify(Instant deadline, Duration patience = {});
  /// Compares every shard that this node replicates with all its other replicas, which must be up, and fetches what is
  /// missing here. Errors: unavailable (one is down: try again).
  Task<Status> rebuild(Instant deadline);
  /// From now on others may compare with this node although it is being rebuilt. Two such nodes would else wait for
  /// each other, and what only they had is lost.
  void give_up_lost_rows() { gave_up_lost_rows_ = true; }
  bool gave_up_lost_rows() const { return gave_up_lost_rows_; }

  /// For a mover of a shard: compares this node with a quorum of the replicas in each datacenter, and with those that
  /// the shard moves away from; the change's dead nodes need not be asked. Then everything that was acknowledged
  /// before the shard's present epoch is here. Rows travel at the cluster's setting move_mib_per_second at most, and
  /// clients go first. Errors: wrong_epoch (the shard changed meanwhile), unavailable.
  Task<Status> catch_up(Shard shard, MemberChange change, Instant deadline);

  struct Counters {
    uint64_t compared = 0, differing = 0, rows_pulled = 0, rows_pushed = 0;
    /// Partitions that a replica had missed. Under load most of `differing` comes from writes in flight, which are no
    /// part of this count.
    uint64_t repaired = 0;
    uint64_t moved_bytes = 0;  // of rows that travelled for catch_up()
  };
  const Counters& counters() const { return counters_; }

  struct Progress {
    uint64_t shards = 0;          // that this node looks after now
    uint64_t compared = 0;        // of these, within the last `again_after`
    std::optional<Instant> last;  // when the latest comparison of a shard ended well
  };
  Progress progress() const;

 private:
  struct Suspect {
    ShardId shard;
    uint32_t table = 0;
    std::map<std::pair<NodeId, NodeId>, std::vector<bool>> leaves;  // those that have differed at every look
  };
  Task<Result<std::vector<Difference>>> verify_once(Suspect& suspect, Instant deadline);
  struct Seen {
    Instant at;
    uint64_t writes = 0;  // that this replica had taken; UINT64_MAX: not compared yet, or in vain
  };
  Task<void> rounds();
  bool looks_after(const Shard& shard) const;
  Task<Status> repair_shard(ShardId id, bool all_peers, Instant deadline);
  Task<Status> repair_with(const Shard& shard, uint32_t table, NodeId peer, Instant deadline, bool gently = false);
  Task<void> rest(Instant began, uint64_t moved_bytes);
  Task<Status> deliver(const RequestView& view, NodeId to, Bytes mutation, Instant deadline);
  Task<Status> bring_together(const RequestView& view, NodeId peer, std::vector<std::vector<Bytes>> repairs,
                              Instant deadline, bool gently);
  Task<Status> compare_all(const Shard& shard, NodeId peer, Instant deadline);
  Task<Status> close_epochs(const RequestView& view);
  Task<Status> exchange(const RequestView& view, uint32_t table, NodeId peer, TokenRange range, Instant deadline,
                        bool gently = false);
  /// Of what one replica has of a table in a range, without what was deleted or expired by `until_s`.
  struct Hashes {
    std::vector<uint64_t> leaves;
    int64_t first_s = INT64_MAX;  // the earliest deletion or expiry, whether it counts or not
  };
  Task<Result<Hashes>> hashes(NodeId node, const RequestView& view, uint32_t table, TokenRange range, int64_t until_s,
                              Instant deadline);
  Task<Result<Hashes>> own_hashes(uint32_t table, TokenRange range, int64_t until_s);
  Task<Result<Bytes>> serve_hashes(RpcRequest request);
  Task<Result<Bytes>> serve_rows(RpcRequest request);
  Task<Result<Bytes>> rows(NodeId node, const RequestView& view, const ReadCommand& command, Instant deadline);
  bool spoil(Bytes& mutation) const;
  RequestView view_of(const Shard& shard) const;

  AntiEntropyOptions options_;
  NodeId self_;
  Executor& executor_;
  Rpc& rpc_;
  MetadataService& metadata_;
  const ClusterState& cluster_;
  const Schema& schema_;
  Liveness& liveness_;
  ReplicaService& service_;
  Replica& replica_;
  Purger& purger_;
  Log log_;
  Counters counters_;
  Pace pace_;           // of moves
  Duration hashing_{};  // the core's time since the last pause
  std::map<ShardId, Seen> seen_;
  bool gave_up_lost_rows_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
