// Kubo's RPC: POST /api/v0/COMMAND?arg=…
#pragma once

#include "services/content/repository/repository.h"

namespace asterism::content {

class RpcServer {
 public:
  /// The repository must outlive it.
  explicit RpcServer(Repository& repository);
  ~RpcServer();

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  /// Cancels the commands in flight.
  void stop();
  void report(MetricsPage& page) const;

 private:
  class Dispatcher;

  std::unique_ptr<Dispatcher> dispatcher_;
};

}  // namespace asterism::content
