// Tells a founder with an empty log whether it is new or has lost its disk. Only its peers can know.
//
// Each process that asks has a random number. A founder is new where all others have answered so; silence is no
// answer. They do while they ask themselves, while their metadata log has had no election, and to a number that they
// heard before they began as new founders: no cluster existed then, and that process has not taken part since.
#pragma once

#include "engine/cluster/liveness.h"
#include "engine/cluster/raft_types.h"
#include "engine/ports/random.h"

namespace asterism {

/// Used by one core.
class Founding {
 public:
  /// Registers its RPC handler. The arguments must outlive it.
  Founding(Executor& executor, Random& random, Rpc& rpc, const Liveness& liveness, const raft::Host& host, Log log);

  /// Before the metadata log runs here. Waits for each of the `others`, and for `least` at least: a call from any
  /// further node shows that the cluster exists, which is all that a lone founder can learn.
  Task<bool> is_new(std::map<NodeId, std::string> others, Duration least);

 private:
  Result<Bytes> answer(const RpcRequest& request);
  Task<void> ask(NodeId node, std::map<NodeId, std::string>& silent, bool& took_part);

  Executor& executor_;
  Random& random_;
  Rpc& rpc_;
  const Liveness& liveness_;
  const raft::Host& host_;
  Log log_;
  uint64_t number_ = 0;  // while it asks
  std::map<NodeId, uint64_t> numbers_;
};

}  // namespace asterism
