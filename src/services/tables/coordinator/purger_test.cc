// Deletions are forgotten once nothing can bring back what they deleted, and not before.
#include "services/tables/coordinator/purger.h"

#include "services/tables/coordinator/simulated_replicas.h"
#include "services/tables/defects.h"

namespace asterism::tables {
namespace purger_test {

struct PurgingReplicas : SimulatedReplicas {
  int written = 0;

  explicit PurgingReplicas(std::vector<Defect> planted = {}, uint32_t members = machines)
      : SimulatedReplicas(5, std::nullopt, members) {
    Defects defects;
    for (Defect defect : planted) defects.plant(defect);
    set_defects(defects);
    for (uint32_t i = 0; i < machines; ++i) machine(i).crash(sim::Crash::kill);
    for (uint32_t i = 0; i < machines; ++i) machine(i).start();
    run_until_quiet();
    for (uint32_t i = 0; i < machines; ++i) node(i).anti_entropy.start();
  }
  /// Replicas are compared again and again as long as something is written.
  void pass(Duration time, size_t at = 0) {
    for (const Instant until = simulation.now() + time; simulation.now() < until; simulation.run_for(1s))
      ASSERT_TRUE(write(at, fmt::format("busy{}", ++written), "v", Consistency::one));
  }
  void start_again(size_t i) {
    up(i);
    node(i).anti_entropy.start();
  }
  bool stored_anywhere(const std::string& key) { return stores(0, key) || stores(1, key) || stores(2, key); }
  void delete_partition(const std::string& key) {
    Mutation mutation(16, token(key), key);
    PartitionHead head;
    head.deletion = {clock, clock};
    head.add({{"a", "", {clock, clock}}});
    ++clock;
    mutation.add_head(head);
    SimulatedServices& n = node(0);
    ASSERT_TRUE(run(0, n.coordinator.write(n.schema.table("ks", "t"), std::move(mutation), Consistency::all,
                                           machine(0).executor().now() + 2s)));
  }
};

TEST(Purger, ForgetsRowsAndPartitionsThatWereDeleted) {
  PurgingReplicas cluster;
  for (const char* key : {"row", "partition", "stays"}) ASSERT_TRUE(cluster.write(0, key, "v", Consistency::all));
  ASSERT_TRUE(cluster.write(1, "row", "", Consistency::all));
  cluster.delete_partition("partition");
  EXPECT_EQ(cluster.rows_of(1, "partition").size(), 2u) << "the row is hidden and still there";
  cluster.pass(30s);
  EXPECT_TRUE(cluster.stores(0, "row")) << "requests of before the comparison may not be over";
  cluster.pass(90s);
  EXPECT_FALSE(cluster.stored_anywhere("row"));
  EXPECT_FALSE(cluster.stored_anywhere("partition"));
  EXPECT_EQ(cluster.read(2, "stays", Consistency::all).value(), "v");
  EXPECT_TRUE(cluster.equal());
  uint64_t sweeps = 0;
  for (size_t i = 0; i < SimulatedReplicas::machines; ++i) sweeps += cluster.node(i).purger.counters().sweeps;
  EXPECT_LE(sweeps, 6u) << "of two shards on three nodes; in the others there is nothing to forget";
}

/// A node is down while a row is deleted, and no hint tells it.
TEST(Purger, WaitsForAReplicaThatMayNotKnow) {
  for (const bool planted : {false, true}) {
    std::vector<Defect> defects{defect::drop_hint};
    if (planted) defects.push_back(defect::purge_before_all_know);
    PurgingReplicas cluster(defects);
    ASSERT_TRUE(cluster.write(0, "row", "v", Consistency::all));
    cluster.down(2);
    ASSERT_TRUE(cluster.write(0, "row", "", Consistency::quorum));
    cluster.pass(150s);
    EXPECT_EQ(cluster.stores(0, "row"), !planted);
    cluster.start_again(2);
    cluster.pass(20s);
    EXPECT_EQ(cluster.read(0, "row", Consistency::all).value(), planted ? "v" : "");
    if (planted) continue;
    cluster.pass(120s);
    EXPECT_FALSE(cluster.stored_anywhere("row"));
  }
}

/// Rows of a shard that moved away lie on its former replica until that deletes them. They would come back with it.
TEST(Purger, WaitsForFormerReplicas) {
  PurgingReplicas cluster({}, 2);
  std::vector<std::string> keys;
  for (int i = 0; i < 20; ++i) {
    keys.push_back(fmt::format("k{}", i));
    ASSERT_TRUE(cluster.write(0, keys.back(), "v", Consistency::all));
  }
  cluster.add_third();
  const std::string moves = cluster.key_that_moves();
  ASSERT_TRUE(cluster.write(0, moves, "v", Consistency::all));
  cluster.node(2).mover.start();  // the others delete nothing yet
  ASSERT_TRUE(cluster.simulation.run_until([&] { return !cluster.node(0).cluster.change(); }, 60s));
  EXPECT_TRUE(cluster.stores(0, moves)) << "as a former replica";
  ASSERT_TRUE(cluster.write(0, moves, "", Consistency::all));
  cluster.pass(150s);
  EXPECT_TRUE(cluster.stores(1, moves));
  EXPECT_TRUE(cluster.stores(2, moves));
  for (size_t i : {0, 1}) cluster.node(i).mover.start();
  cluster.pass(150s);
  EXPECT_FALSE(cluster.stored_anywhere(moves));
  for (const std::string& key : keys) EXPECT_EQ(cluster.read(0, key, Consistency::all).value(), "v");
}

TEST(Purger, DoesNotWaitForAMemberThatNeverHeldTheShard) {
  PurgingReplicas cluster({}, 2);
  cluster.add_third();
  for (size_t i = 0; i < SimulatedReplicas::machines; ++i) cluster.node(i).mover.start();
  ASSERT_TRUE(cluster.simulation.run_until([&] { return !cluster.node(0).cluster.change(); }, 60s));
  const auto key_where = [&](bool third_holds) {
    for (int i = 0;; ++i) {
      const std::string key = fmt::format("k{}", i);
      if (cluster.node(0).cluster.find("ks", cluster.token(key))->holds(NodeId{3}) == third_holds) return key;
    }
  };
  const std::string elsewhere = key_where(false), held = key_where(true);
  for (const std::string& key : {elsewhere, held}) ASSERT_TRUE(cluster.write(0, key, "", Consistency::all));
  cluster.down(2);
  cluster.pass(150s);
  EXPECT_FALSE(cluster.stores(0, elsewhere) || cluster.stores(1, elsewhere));
  EXPECT_TRUE(cluster.stores(0, held) || cluster.stores(1, held));
}

}  // namespace purger_test
}  // namespace asterism::tables
