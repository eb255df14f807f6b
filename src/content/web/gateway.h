// The HTTP gateway of IPFS.
#pragma once

#include "content/repository/repository.h"

namespace asterism::content {

class Gateway {
 public:
  /// The repository must outlive it.
  explicit Gateway(Repository& repository) : repository_(repository) {}

  Status listen(const Address&) { return {}; }
  void stop() {}
  void report(MetricsPage&) const {}

 private:
  [[maybe_unused]] Repository& repository_;
};

}  // namespace asterism::content
