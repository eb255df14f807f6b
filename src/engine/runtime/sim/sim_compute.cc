#include "engine/runtime/sim/sim_compute.h"

#include <algorithm>

#include "engine/runtime/sim/machine.h"

namespace asterism::sim {

void SimCompute::run(Duration cost, std::move_only_function<void()> work, Callback<void> done) {
  if (computations_.size() >= computations_max) {
    return machine_.complete([callback = std::move(done)]() mutable {
      callback(fail(ErrorCode::overloaded, "{} computations are under way: try again later", computations_max));
    });
  }
  const uint64_t id = next_id_++;
  computations_[id] = {std::move(work), std::move(done)};
  Simulation& simulation = machine_.simulation();
  Instant& end = *std::min_element(busy_until_.begin(), busy_until_.end());
  end = std::max(end, simulation.now()) + random_between(machine_.luck(), cost, 2 * cost);
  simulation.schedule(end, EventKind::blocking, machine_.index(), [this, id] {
    if (computations_.contains(id)) machine_.complete([this, id] { finish(id); });
  });
}

void SimCompute::finish(uint64_t id) {
  Computation computation = std::move(computations_.extract(id).mapped());
  std::exchange(computation.work, nullptr)();
  computation.done({});
}

void SimCompute::drop_pending() {
  const auto dropped = std::exchange(computations_, {});
  busy_until_ = {};
}

}  // namespace asterism::sim
