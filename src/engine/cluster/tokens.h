// Which tokens the nodes get that found a cluster or join it. Deterministic.
//
// The nodes of a machine that comes as a whole divide the ring into equal arcs, and each has its tokens in its own. So
// a node shares its shards with the same core of other machines, and has no more peers than with one core.
#pragma once

#include <set>
#include <span>

#include "engine/cluster/cluster_state.h"

namespace asterism {

/// `per_node` tokens for each of `nodes` nodes that start together: evenly spaced and interleaved, so that every node
/// owns the same share.
std::vector<std::vector<int64_t>> even_tokens(size_t nodes, size_t per_node);

/// The same tokens, each node's in its arc.
std::vector<std::vector<int64_t>> founding_tokens(std::span<const NodeInfo> nodes, size_t per_node);

struct TokenLimits {
  TokenRange arc{};
  std::set<int64_t> reserved{};  // although they are not on the ring
};

/// `count` tokens for a node that joins, which split large ranges so that every node of its datacenter then stores
/// about as much as any other, for each of these replication factors. Linear in the ring's tokens.
std::vector<int64_t> joining_tokens(const Ring& ring, const NodePlace& place, size_t count,
                                    const std::vector<size_t>& factors, const TokenLimits& limits = {});

/// Chooses for the joiners of one request, one after the other. Refers to neither argument.
class JoinerTokens {
 public:
  /// The cluster must have been founded.
  JoinerTokens(const ClusterState& cluster, const MemberRequest& request);

  /// As many as a member has. They suit the ring with all earlier joiners.
  std::vector<int64_t> choose(const NodeInfo& joiner);

 private:
  Ring ring_;
  size_t count_ = 0;
  std::vector<size_t> factors_;
  std::map<NodeId, TokenRange> arcs_;
  TokenLimits limits_;
};

}  // namespace asterism
