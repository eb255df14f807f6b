// The replicas that have to answer for a consistency level to be reached.
#pragma once

#include <boost/container/small_vector.hpp>

#include <vector>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/liveness.h"
#include "services/tables/replica/table_service.h"

namespace asterism::tables {

/// Replicas of which so many must answer.
struct Quorum {
  std::vector<NodeId> nodes;
  uint32_t required = 0;
};

/// Which replicas count, and how many of them must answer.
struct Requirement {
  /// Each must be reached. One; for EACH_QUORUM one of each datacenter. Where a shard moves, the same again of the
  /// replicas that it will have: a node may be in several.
  boost::container::small_vector<Quorum, 2> quorums;
  size_t present = 0;          // the first so many are of the replicas that there are
  std::vector<NodeId> others;  // replicas that get writes, but do not count (other datacenters)

  /// Demands the quorums of another level of the same shard too.
  void add(const Requirement& other);
  /// Whether that node's answer alone is enough.
  bool enough(NodeId node) const;
  /// All nodes whose answers count, each once; those that count twice first.
  std::vector<NodeId> all_counted() const;
};

/// Errors: invalid_argument for levels that make no sense here (SERIAL, ANY for reads).
Result<Requirement> require(Consistency consistency, const std::vector<NodeId>& replicas, const ClusterState& cluster,
                            const std::string& local_datacenter);

/// The same for a shard. `write`: else a read, which asks future replicas only while the shard settles.
Result<Requirement> require(Consistency consistency, const Shard& shard, bool write, const ClusterState& cluster,
                            const std::string& local_datacenter);

/// How many of `nodes` are up.
uint32_t count_up(const std::vector<NodeId>& nodes, const Liveness& liveness);

}  // namespace asterism::tables
