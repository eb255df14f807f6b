// The HTTP gateway of IPFS.
#pragma once

#include "services/content/repository/repository.h"

namespace asterism::content {

/// Serves everybody without a login, and changes no pin and no name.
class Gateway {
 public:
  /// The repository must outlive it.
  explicit Gateway(Repository& repository);
  ~Gateway();

  /// Errors: those of Network::listen.
  Status listen(const Address& address);
  /// Cuts off the responses under way.
  void stop();
  void report(MetricsPage& page) const;

 private:
  class Server;

  Repository& repository_;
  std::unique_ptr<Server> server_;
};

}  // namespace asterism::content
