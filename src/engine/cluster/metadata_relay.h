// Brings the metadata log to the nodes of a large cluster. Only a few of them are members of its Raft group. Each of
// the others fetches committed entries from one node before it, so that the nodes form trees with the voters as roots.
#pragma once

#include "engine/cluster/liveness.h"
#include "engine/cluster/metadata_service.h"
#include "engine/runtime/one_shot.h"

namespace asterism {

/// How many nodes fetch from one, as long as all are up.
inline constexpr size_t relay_children = 8;

/// The nodes that `self` may fetch from, best first: its parent, that one's parent and so on, then all voters. `nodes`
/// and `voters` ascend.
std::vector<NodeId> relay_sources(NodeId self, const std::vector<NodeId>& nodes, const std::vector<NodeId>& voters);

/// The nodes whose first source is `self`.
std::vector<NodeId> relay_children_of(NodeId self, const std::vector<NodeId>& nodes, const std::vector<NodeId>& voters);

/// A part of the MetadataService. Used by one core.
class MetadataRelay {
 public:
  /// Registers its RPC handlers. The arguments must outlive it.
  MetadataRelay(NodeId self, Executor& executor, Rpc& rpc, raft::Host& host, MetadataService& metadata,
                const ClusterState& cluster, const Liveness& liveness, Log log, Defects defects);

  /// Once the group runs here.
  void start();
  void stop() { tasks_.cancel(); }
  /// Entries were applied, or the group's leader has changed.
  void note_progress() { progress_.wake_all(); }

  /// Whether the cluster is large. This node's own metadata may be from before that.
  bool is_used() const { return cluster_.is_large() || liveness_.hears_gossip(); }
  /// Whether this node depends on other nodes than the leader.
  bool is_needed() const;
  /// As the source has named it. 0: none, or one that is down.
  NodeId told_leader() const;
  /// As MetadataService::barrier, in one attempt. The requests of a node's children share one to its own source.
  Task<Status> barrier();
  /// Waits until the nodes that are up have applied the index, or for the deadline.
  Task<void> wait_for_all(uint64_t index, Instant deadline);

 private:
  /// This node's place in the trees, and what that follows from.
  struct Tree {
    uint64_t members_version = 0;
    std::vector<NodeId> nodes{}, voters{}, sources{}, children{};
  };
  /// A leader, and through how many nodes the word of it has come.
  struct Word {
    NodeId leader{};
    uint64_t steps = 0;
    bool operator==(const Word&) const = default;
  };
  struct Wait {
    uint64_t index = 0;
    NodeId origin{};
    auto operator<=>(const Wait&) const = default;
  };

  Task<void> run();
  const Tree& tree();
  NodeId choose_source();
  Word word_for_children() const;
  Task<Status> fetch(NodeId source);
  Task<Result<Bytes>> serve_fetch(RpcRequest request);
  Task<Result<Bytes>> serve_barrier(RpcRequest request);
  Task<Result<Bytes>> serve_wait(RpcRequest request);
  Task<void> run_barriers();
  Task<Status> ask_source_for_barrier();
  Task<void> wait_at_all(std::vector<NodeId> nodes, Wait wait, Instant deadline);
  Task<void> wait_at(NodeId node, Wait wait, Instant deadline);
  Status check_running() const;

  NodeId self_;
  Executor& executor_;
  Rpc& rpc_;
  raft::Host& host_;
  MetadataService& metadata_;
  const ClusterState& cluster_;
  const Liveness& liveness_;
  Log log_;
  Defects defects_;
  Tree tree_;
  NodeId source_;
  Word told_;
  std::map<NodeId, Instant> failed_at_;              // of sources
  std::map<NodeId, Instant> children_;               // with the time at which each will have asked again
  std::map<Wait, Instant> waits_;                    // that were passed on, with their deadlines
  std::vector<OneShot<uint64_t>::Sender> barriers_;  // that have not begun
  WaitQueue progress_, barrier_wanted_;
  TaskGroup tasks_;
};

}  // namespace asterism
