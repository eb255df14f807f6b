// Reads of slow replicas, of replicas that differ, and of ranges.
#include "services/tables/coordinator/simulated_replicas.h"
#include "services/tables/defects.h"

namespace asterism::tables {
namespace coordinator_read_test {

TEST(Coordinator, ReadsGoRoundASlowReplica) {
  SimulatedReplicas cluster;
  ASSERT_TRUE(cluster.write(0, "a", "v", Consistency::all));
  cluster.machine(1).freeze(400ms);
  const Instant began = cluster.simulation.now();
  EXPECT_EQ(cluster.read(0, "a", Consistency::quorum).value_or("none"), "v");
  EXPECT_LT(cluster.simulation.now() - began, 300ms);
}

TEST(Coordinator, EachReplicaAsksTheSameOtherOneForAllShards) {
  SimulatedReplicas cluster;
  constexpr int keys = 60;
  const auto sent_by = [&](size_t node) { return cluster.node(node % 3).member.rpc.counters().messages_sent; };
  for (size_t at = 0; at < 3; ++at) {
    const uint64_t next = sent_by(at + 1), other = sent_by(at + 2);
    for (int key = 0; key < keys; ++key) ASSERT_TRUE(cluster.read(at, std::to_string(key), Consistency::quorum));
    EXPECT_GE(sent_by(at + 1) - next, keys);
    EXPECT_LT(sent_by(at + 2) - other, keys / 6) << "only pings";
  }
}

TEST(Coordinator, ReadRepairRepairsBeforeItAnswers) {
  DivergedReplicas cluster;
  EXPECT_EQ(cluster.read(2, "old", Consistency::one).value_or("none"), "1") << "the stale replica asks itself";
  EXPECT_EQ(cluster.read(2, "old", Consistency::quorum).value_or("none"), "2");
  EXPECT_EQ(cluster.read(2, "old", Consistency::one).value_or("none"), "2");
  EXPECT_EQ(cluster.read(2, "gone", Consistency::all).value_or("none"), "");
  EXPECT_EQ(cluster.read(2, "gone", Consistency::one).value_or("none"), "");
  EXPECT_GT(cluster.node(2).coordinator.counters().read_repairs, 0u);
}

TEST(Coordinator, ReadsGoOnWhereAFullDiskCannotBeRepaired) {
  DivergedReplicas cluster;
  auto& files = cluster.machine(2).disk().store();
  files.set_capacity(files.used_bytes());
  const std::string large(1 << 20, 'x');
  for (int i = 0; cluster.write(2, "filler", large, Consistency::all); ++i) ASSERT_LT(i, 100);
  EXPECT_EQ(cluster.read(2, "old", Consistency::quorum).value_or("none"), "2") << "both others have it";
  auto all = cluster.read(2, "old", Consistency::all);
  ASSERT_FALSE(all);
  EXPECT_EQ(all.error().kind, RequestFailure::Kind::timeout);
  EXPECT_EQ(all.error().received, 2u);
}

TEST(Coordinator, StaleReadRepairIsSeen) {
  DivergedReplicas cluster(defect::stale_read_repair);
  EXPECT_EQ(cluster.read(2, "old", Consistency::quorum).value_or("none"), "1");
}

TEST(Coordinator, QuorumOffByOneIsSeen) {
  DivergedReplicas cluster(defect::quorum_off_by_one);
  EXPECT_EQ(cluster.read(2, "old", Consistency::quorum).value_or("none"), "1");
}

TEST(Coordinator, RangeReadsSeeEveryRowOnce) {
  SimulatedReplicas cluster;
  for (int i = 0; i < 200; ++i) ASSERT_TRUE(cluster.write(i % 3, fmt::format("k{}", i), "v", Consistency::quorum));
  auto& node = cluster.node(1);
  TablePtr table = node.schema.table("ks", "t");
  for (uint32_t limit : {1000u, 7u}) {
    ReadCommand command;
    command.table = table->number;
    command.single = false;
    command.row_limit = limit;
    std::map<Bytes, int> seen;
    for (int pages = 0; pages < 300; ++pages) {
      auto page = cluster.run(
          1, node.coordinator.read(table, command, Consistency::quorum, cluster.machine(1).executor().now() + 2s));
      ASSERT_TRUE(page);
      for (auto& partition : page->partitions) ++seen[Bytes(partition.key)];
      if (page->complete) break;
      command = resume(command, page->next);
    }
    EXPECT_EQ(seen.size(), 200u);
    for (auto& [key, times] : seen) EXPECT_EQ(times, 1) << key;
  }
}

}  // namespace coordinator_read_test
}  // namespace asterism::tables
