// The person who runs a simulated cluster. It does what `status` says, and knows which machines are gone for good.
#pragma once

#include "front/simulation/emergency_workload.h"
#include "simulator/cluster.h"

namespace asterism::simulation {

/// Its tasks run on the first client.
class Operator {
 public:
  using Workloads = std::vector<std::unique_ptr<EmergencyWorkload>>;

  /// All must outlive it.
  Operator(SimulatedCluster& cluster, const Workloads& workloads);

  /// Each returns when its change has begun, or was refused. add() and replace() return the new node.
  Task<std::optional<size_t>> add();
  Task<std::optional<size_t>> replace(size_t dead);
  Task<bool> decommission(size_t node);
  Task<bool> cancel(size_t node);

  /// Looks at `status` once, runs the commands that it names, and takes dead nodes out. True where nothing was to do.
  Task<bool> look(Destruction destruction);

 private:
  using Request = std::function<Task<Status>(Node&, Instant)>;
  Task<Status> ask(Request request);
  Task<std::optional<size_t>> join(NodeId replaces, bool lose_data);
  Task<Status> take_out(size_t dead, bool lose_data);
  void accept_loss(const std::string& report);
  void stop_removed();

  SimulatedCluster& cluster_;
  const Workloads& workloads_;
  sim::SeededRandom random_;
  Destruction destruction_;
  size_t next_spare_;
  Error refusal_;  // of the latest join
};

}  // namespace asterism::simulation
