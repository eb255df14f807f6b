// Long computations on virtual time.
#pragma once

#include <array>
#include <map>

#include "engine/ports/compute.h"

namespace asterism::sim {

class Machine;

/// The Compute port of one machine. A computation occupies one of two simulated threads for one to two times its cost
/// while the core goes on. The work runs at the end of that time, so work that lacks a snapshot sees later changes. On
/// a frozen machine it runs after the thaw.
class SimCompute final : public Compute {
 public:
  explicit SimCompute(Machine& machine) : machine_(machine) {}
  void run(Duration cost, std::move_only_function<void()> work, Callback<void> done) override;
  /// Forgets the computations of the process that ended.
  void drop_pending();

 private:
  struct Computation {
    std::move_only_function<void()> work;
    Callback<void> done;
  };
  void finish(uint64_t id);

  Machine& machine_;
  std::array<Instant, 2> busy_until_{};  // of each thread
  std::map<uint64_t, Computation> computations_;
  uint64_t next_id_ = 0;
};

}  // namespace asterism::sim
