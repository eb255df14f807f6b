#include "services/tables/coordinator/counter_leader.h"

#include "services/tables/coordinator/simulated_replicas.h"

namespace asterism::tables {
namespace counter_leader_test {

struct CountingReplicas : SimulatedReplicas {
  Task<Served<void>> increment(size_t at, uint64_t amount, Consistency level) {
    Bytes value;
    ByteWriter(value).u64_be(amount);
    Row row;
    row.cells.push_back({.column = 2, .path = {}, .timestamp_us = 1, .value = value});
    std::vector<TableMutation> increments{{node(at).schema.table(16), Mutation(16, token("k"), "k")}};
    increments.front().mutation.add_row("", row);
    return node(at).coordinator.increment(std::move(increments), level, machine(at).executor().now() + 2s);
  }
  bool add(size_t at, uint64_t amount, Consistency level = Consistency::all) {
    return run(at, increment(at, amount, level)).has_value();
  }
  std::multiset<uint64_t> cells() {
    EXPECT_TRUE(read(0, "k", Consistency::all));
    const Bytes stored = rows_of(0, "k").begin()->second;
    Row row;
    EXPECT_TRUE(decode_row(stored, row));
    std::multiset<uint64_t> sums;
    for (const Cell& cell : row.cells) sums.insert(ByteReader(cell.value).u64_be());
    return sums;
  }
};
using Sums = std::multiset<uint64_t>;

TEST(Counters, ReplicasThatWereApartLoseNothingAndRestartsAddNoCell) {
  CountingReplicas cluster;
  ASSERT_TRUE(cluster.add(0, 1) && cluster.add(1, 10));
  cluster.down(1);
  cluster.down(2);
  ASSERT_TRUE(cluster.add(0, 2, Consistency::one));
  EXPECT_FALSE(cluster.add(0, 1000, Consistency::quorum));
  cluster.down(0);
  cluster.machine(1).start();
  cluster.machine(2).start();
  cluster.simulation.run_for(10s);
  ASSERT_TRUE(cluster.add(1, 20, Consistency::quorum));
  cluster.up(0);
  EXPECT_EQ(cluster.cells(), (Sums{3, 30}));
}

TEST(Counters, IncrementsOfOneCounterShareTheirSyncs) {
  CountingReplicas cluster;
  for (int i = 0; i < 500; ++i) {
    cluster.machine(0).spawn([](Task<Served<void>> increment) -> Task<void> {
      EXPECT_TRUE(co_await std::move(increment));
    }(cluster.increment(0, 1, Consistency::all)));
  }
  cluster.simulation.run_for(3s);
  EXPECT_EQ(cluster.cells(), Sums{500});
  EXPECT_LT(cluster.node(0).replica.counters().applied_batches, 50u);
}

TEST(Counters, AReplicaThatLostItsRowsWritesAnotherCell) {
  CountingReplicas cluster;
  ASSERT_TRUE(cluster.add(0, 5));
  ASSERT_TRUE(cluster.run(0, cluster.node(0).replica.drop_range(token_key(16, INT64_MIN), token_key(17, INT64_MIN))));
  cluster.node(0).service.set_rebuilding(true);
  ASSERT_TRUE(cluster.add(0, 6)) << "another replica leads";
  ASSERT_TRUE(cluster.run(0, cluster.node(0).counter_leader.change_id()));
  cluster.node(0).service.set_rebuilding(false);
  ASSERT_TRUE(cluster.add(0, 7));
  EXPECT_EQ(cluster.cells(), (Sums{5, 6, 7}));
}

TEST(Counters, AnotherReplicaLeadsIfTheNearestHasAFullDisk) {
  CountingReplicas cluster;
  auto& files = cluster.machine(2).disk().store();
  files.set_capacity(files.used_bytes());
  const std::string large(1 << 20, 'x');
  for (int i = 0; cluster.write(2, "filler", large, Consistency::all); ++i) ASSERT_LT(i, 100);
  EXPECT_TRUE(cluster.add(2, 5, Consistency::quorum));
}

TEST(Counters, ADeletedCounterBeginsAtZero) {
  CountingReplicas cluster;
  ASSERT_TRUE(cluster.add(0, 5) && cluster.add(1, 6));
  cluster.clock = 100;
  ASSERT_TRUE(cluster.write(0, "k", "", Consistency::all));
  ASSERT_TRUE(cluster.add(0, 7));
  EXPECT_EQ(cluster.cells(), Sums{7});
}

}  // namespace counter_leader_test
}  // namespace asterism::tables
