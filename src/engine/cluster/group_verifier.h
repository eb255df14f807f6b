// Compares what the replicas of groups with a map on disk hold.
#pragma once

#include <string>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/raft_types.h"
#include "engine/cluster/rpc.h"
#include "engine/group/entry.h"
#include "engine/ports/disk.h"
#include "engine/storage/state_store.h"

namespace asterism {

/// Used by one core.
class GroupVerifier {
 public:
  /// Registers its RPC handler. All must outlive it.
  GroupVerifier(Executor& executor, Disk& disk, Rpc& rpc, const ClusterState& cluster, raft::Host& host,
                const StateStore& store);

  /// Of the groups whose scopes begin with `kind` and a slash. What was not compared counts as a difference. Each in
  /// words.
  Task<std::vector<std::string>> verify(std::string kind, Instant deadline);

 private:
  Task<Result<Bytes>> serve_digest(RpcRequest request);
  Task<Result<Bytes>> ask(NodeId node, ShardId group, group::LogIndex at, Instant deadline);
  Task<std::string> compare(ShardId group, Instant deadline);

  Executor& executor_;
  Disk& disk_;
  Rpc& rpc_;
  const ClusterState& cluster_;
  raft::Host& host_;
  const StateStore& store_;
};

}  // namespace asterism
