// The standalone server's keys as other services use them.
#pragma once

#include "front/service/neighbours.h"
#include "services/keys/redis/server.h"

namespace asterism::keys {

/// Becomes the context's Neighbours::keys. The server must outlive it.
class NeighbourKeys final : public KeyAccess {
 public:
  explicit NeighbourKeys(Server& server) : server_(server) { server.context.neighbours.keys = this; }
  ~NeighbourKeys() { server_.context.neighbours.keys = nullptr; }

  Task<Result<Reply>> call(std::string user, uint32_t database, std::vector<Bytes> command) override;

 private:
  Server& server_;
};

}  // namespace asterism::keys
