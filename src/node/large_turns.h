// Lets three nodes with little free memory share one turn. See docs/internals/scheduling.md#large-requests.
#pragma once

#include "engine/cluster/member.h"
#include "front/clients/large_requests.h"
#include "front/service/node_environment.h"

namespace asterism {

/// Serves the other nodes from its construction on. `member` must be stopped before this is destroyed.
class LargeTurns {
 public:
  explicit LargeTurns(Member& member);
  /// Gives all turns of this node's `requests`, and never ends.
  Task<void> pace(LargeRequests& requests, const NodeEnvironment& environment, uint64_t budget_bytes);

 private:
  NodeId arbiter() const;

  Member& member_;
  LargeRequests arbitrated_{member_.ports.executor, /*shared_bytes_max=*/0};
  std::map<NodeId, LargeRequests::Claim> claims_;
};

}  // namespace asterism
