// The server's side of the proxy: connects the tunnels of all nodes to this node's PostgreSQL.
#pragma once

#include "services/databases/proxy/tunnels.h"
#include "services/databases/server/server_keeper.h"

namespace asterism::databases {

class Sessions {
 public:
  Sessions(const ServiceContext& context, ServerKeeper& keeper, Tunnels& tunnels);
  void stop() { tasks_.cancel(); }

 private:
  /// Each starts a process, and needs no login.
  static constexpr uint64_t cancels_at_once = 4;

  Task<Result<Bytes>> open(RpcRequest call);
  Task<Result<Bytes>> cancel(Bytes packet);

  ServerKeeper& keeper_;
  Tunnels& tunnels_;
  Semaphore cancelling_{cancels_at_once};
  TaskGroup tasks_;
};

}  // namespace asterism::databases
