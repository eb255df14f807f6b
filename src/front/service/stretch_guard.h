// Lets the files service object before a cluster is stretched over two datacenters.
#pragma once

#include "front/service/neighbours.h"

namespace asterism {

/// The provider of Neighbours::files has this interface too.
class StretchGuard {
 public:
  /// Returns the provider, or null if the files service is not built.
  static StretchGuard* among(const Neighbours& neighbours) { return dynamic_cast<StretchGuard*>(neighbours.files); }

  /// Errors: invalid_argument, with what the operator must do first; unavailable, timeout.
  virtual Task<Status> check_stretch() = 0;

 protected:
  ~StretchGuard() = default;
};

}  // namespace asterism
