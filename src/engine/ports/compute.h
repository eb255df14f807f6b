// Port: long computations, away from the core and from the threads that sync files.
#pragma once

#include "engine/base/time.h"
#include "engine/ports/callback.h"

namespace asterism {

/// Computations of one core that wait or run.
inline constexpr size_t computations_max = 1024;

/// All calls come from the core that owns it. Coroutines use run_computation() of engine/runtime/compute.h.
class Compute {
 public:
  virtual ~Compute() = default;
  /// Runs `work` on one of a few threads of low priority. Computations start in order and may end in any.
  ///
  /// The work must own all that it touches (a snapshot), because it may outlive its caller and the Disk; it is
  /// destroyed on the core. It cannot be interrupted, and the end of the core waits for it: split work of more than
  /// about a second. The end of the core drops callbacks, and work that has not started.
  ///
  /// `cost` estimates its processor time; only the simulator uses it. Errors: overloaded (the work did not run).
  virtual void run(Duration cost, std::move_only_function<void()> work, Callback<void> done) = 0;
};

}  // namespace asterism
