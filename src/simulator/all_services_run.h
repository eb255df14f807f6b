// What the runs have in common that load all services of a cluster in several datacenters, without random faults.
#pragma once

#include "simulator/cluster.h"
#include "simulator/run.h"

namespace asterism::simulation {

/// Each step returns false once the run has failed.
class AllServicesRun {
 public:
  static constexpr uint32_t datacenter_count = 3;
  static constexpr Duration step_limit = 300s;

  virtual ~AllServicesRun() = default;
  RunResult go();

 protected:
  struct Plan {
    Duration between_datacenters{0};  // one way
    FeatureLevel founders_level = newest_feature_level;
    std::set<std::string_view> idle_services{};  // they are on, and get no workload
    /// Empty: the seed spreads the nodes over three datacenters.
    std::vector<NodePlace> nodes{};
    bool stretched = false;
    bool follows_addresses = false;  // see NodeTuning
    Duration reinforce_after = NodeTuning().reinforce_after;
  };
  /// Client K is in datacenter K, whether or not nodes are there.
  AllServicesRun(const RunOptions& options, const Plan& plan);

  /// What happens to the cluster, from begin_load() on.
  virtual void play() = 0;

  bool wait(const std::string& what, const std::function<bool()>& condition, Duration limit);
  bool await(const std::string& what, size_t client, Task<void> task);
  bool wait_until_formed(FeatureLevel level = newest_feature_level);
  /// Forms the cluster, starts the workloads, and lets them run for a while.
  bool begin_load();
  /// Each workload completes a further operation within the limit.
  bool all_go_on(Duration limit);
  /// Kills the node, cuts its power, or stops it cleanly.
  bool take_down(size_t node);
  /// Stops the workloads, and compares the cluster's content with what was acknowledged.
  bool end_load();
  void tell(std::string_view line) { simulation_.tell(sim::Simulation::no_machine, line); }
  static std::string datacenter_name(size_t number) { return fmt::format("dc{}", number + 1); }

  const RunOptions options_;
  sim::Simulation simulation_;
  sim::SeededRandom random_;
  Verdict verdict_;
  JournalChecker journal_{verdict_};
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::unique_ptr<SimulatedCluster> cluster_;

 private:
  std::vector<NodePlace> choose_places(uint32_t nodes);
  bool await_each(const char* what, Task<void> (Workload::*step)());
};

}  // namespace asterism::simulation
