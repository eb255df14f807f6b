// Transfers whose debit is refused, on a whole cluster.
#include <gtest/gtest.h>

#include "node/test_services.h"
#include "services/queues/amqp/client.h"
#include "services/queues/simulation/transfer_workload.h"
#include "simulator/cluster.h"

namespace asterism::simulation::refused_transfers_test {

struct Outcome {
  std::string failure;  // of the workload's checks
  uint32_t debits = 0, booked = 0;
};

Task<void> check_and_count(SimulatedCluster& cluster, Workload& workload, Outcome& outcome) {
  co_await workload.final_check();
  const auto client =
      co_await queues::amqp::Client::open(cluster.client_machine(0).network(), cluster.address(0, "amqp"), 4s);
  for (const auto& [name, count] : {std::pair("debits0", &outcome.debits), std::pair("booked0", &outcome.booked)}) {
    const auto declared =
        co_await client.value()->call({.id = queues::amqp::MethodId::queue_declare, .queue = name, .passive = true});
    *count = declared.value().method().message_count;
  }
}

/// "debits" has room for one message, and nobody takes it.
Outcome run_transfers() {
  sim::Simulation simulation(1);
  Verdict verdict;
  JournalChecker checker(verdict);
  ClusterShape shape;
  shape.tuning.background_compaction = false;
  std::unique_ptr<Workload> workload;
  SimulatedCluster cluster(simulation, shape, checker);
  const auto await = [&](Task<void> task) {
    bool has_ended = false;
    cluster.client_machine(0).spawn([](Task<void> inner, bool& flag) -> Task<void> {
      co_await std::move(inner);
      flag = true;
    }(std::move(task), has_ended));
    ASSERT(simulation.run_until([&] { return has_ended; }, 120s));
  };
  ASSERT(simulation.run_until(
      [&] { return cluster.all_serving() && cluster.freshest()->cluster().level() == newest_feature_level; }, 60s));

  workload = queues::make_transfer_workload(cluster, verdict, {.limited_queue = "debits"});
  await(workload->set_up());
  workload->start();
  simulation.run_for(3s);
  workload->stop();
  ASSERT(simulation.run_until([&] { return workload->ended(); }, 60s));
  Outcome outcome;
  await(check_and_count(cluster, *workload, outcome));
  outcome.failure = verdict.what();
  return outcome;
}

TEST(RefusedTransfers, LeaveNothing) {
  const Outcome outcome = run_transfers();
  EXPECT_EQ(outcome.failure, "");
  EXPECT_EQ(outcome.debits, 1U);
  EXPECT_EQ(outcome.booked, 1U);
}

}  // namespace asterism::simulation::refused_transfers_test
