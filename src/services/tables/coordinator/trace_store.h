// The finished traces of the requests that this node coordinated. They stay in its memory. A trace's id names its
// coordinator, so any node can fetch it.
#pragma once

#include <deque>
#include <memory>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/liveness.h"
#include "engine/cluster/rpc.h"
#include "services/tables/coordinator/trace.h"

namespace asterism::tables {

/// Who asked for a trace, and with what kind of request.
struct TraceOrigin {
  std::string role;  // empty without logins
  std::string client_host;
  std::string request;
};

/// Used by one core. Its arguments must outlive it, and `rpc` must be stopped before it is destroyed.
class TraceStore {
 public:
  // Beyond either, the oldest traces are evicted.
  static constexpr size_t bytes_max = 1 << 20;
  static constexpr Duration age_max = std::chrono::hours(24);

  /// Registers its RPC handler.
  TraceStore(NodeId self, const Clock& clock, Random& random, Rpc& rpc, const ClusterState& cluster,
             const Liveness& liveness);

  std::unique_ptr<Trace> begin();
  /// Ends the trace. Every node can fetch it from now on.
  void keep(const Trace& trace, const TraceOrigin& origin);

  // Both give an encoded pb::TraceSessions (trace.proto). Errors: those of Rpc::call.
  /// No session if the id is unknown.
  Task<Result<Bytes>> fetch(Bytes id, Instant deadline);
  /// The traces of all nodes that are up: up to bytes_max from each.
  Task<Result<Bytes>> fetch_all(Instant deadline);

 private:
  struct Kept {
    Bytes id;
    Instant ended;
    Bytes encoded;  // a pb::TraceSessions, so that several can be concatenated
  };

  void evict();
  /// An empty id means all.
  Bytes find(BytesView id);

  NodeId self_;
  const Clock& clock_;
  Random& random_;
  Rpc& rpc_;
  const ClusterState& cluster_;
  const Liveness& liveness_;
  std::deque<Kept> kept_;  // the oldest first
  size_t bytes_ = 0;       // of all Kept::encoded
};

}  // namespace asterism::tables
