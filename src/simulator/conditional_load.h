// Registers and lists under IF, which must be linearizable, and counters, which must add each increment once.
#pragma once

#include "engine/runtime/sim/growing_history.h"
#include "engine/runtime/sim/linearizability.h"
#include "simulator/load.h"

namespace asterism::simulation {

/// Its tables are in the keyspace "strong" of the Load with this plan.
class ConditionalLoad : public Workload {
 public:
  ConditionalLoad(SimulatedCluster& cluster, Verdict& verdict, const LoadPlan& plan);

  std::string describe() const override;
  Task<void> set_up() override;
  void start() override;
  Task<void> final_check() override;

 private:
  Task<void> work(Session& session, sim::SeededRandom random);
  Task<void> change_register(Session& session, std::string key, Random& random);
  Task<void> append(Session& session, std::string key, Random& random);
  Task<void> increment(Session& session, Random& random);
  Task<Answer> read_register(Session& session, std::string key);
  Task<Answer> read_list(Session& session, std::string key);
  Task<Answer> read_counter(Session& session, std::string key);
  Task<Answer> ask(Session& session, std::string text, Consistency level, Session::Rows& rows);
  Task<void> until_done(const std::function<Task<Answer>()>& request);
  Instant now() const { return cluster_.simulation().now(); }

  SimulatedCluster& nodes_;
  const LoadPlan plan_;
  const int64_t workers_;
  const Duration think_most_;
  int64_t requests_ = 0, increments_ = 0;
  std::map<std::string, std::string> known_;  // by register: the value that was last heard of
  std::vector<sim::RegisterOperation> registers_;
  std::vector<sim::GrowingOperation> lists_, counters_;
  std::vector<sim::GrowingOperation> weak_increments_;  // acknowledged at ONE: due once the replicas have converged
};

}  // namespace asterism::simulation
