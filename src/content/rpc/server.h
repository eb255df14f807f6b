// Kubo's RPC.
#pragma once

#include "content/repository/repository.h"

namespace asterism::content {

class RpcServer {
 public:
  /// The repository must outlive it.
  explicit RpcServer(Repository& repository) : repository_(repository) {}

  Status listen(const Address&) { return {}; }
  void stop() {}
  void report(MetricsPage&) const {}

 private:
  [[maybe_unused]] Repository& repository_;
};

}  // namespace asterism::content
