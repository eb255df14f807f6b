// What a node asks of a service that keeps users' programs running.
#pragma once

#include <string>
#include <vector>

#include "engine/runtime/task.h"

namespace asterism {

/// A Service may derive from it too.
class UserPrograms {
 public:
  /// The node is drained: the service gives its programs to other nodes, and takes no more until the node restarts.
  /// Only saving what a program has acknowledged may go on after the deadline.
  virtual Task<void> hand_over(Instant deadline) = 0;
  /// The node is about to stop, perhaps with all others: the service saves what its programs have acknowledged.
  virtual Task<void> prepare_stop(Instant /*deadline*/) { co_return; }
  /// The programs of the whole cluster that keep failing, in words. `status` shows them as warnings; unlike
  /// Service::problems, they are no fault of the cluster's data.
  virtual Task<std::vector<std::string>> failing(Instant deadline) = 0;

 protected:
  ~UserPrograms() = default;
};

}  // namespace asterism
