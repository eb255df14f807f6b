#include "engine/cluster/feature_level.h"

#include <gtest/gtest.h>

#include "engine/cluster/test_member.h"

namespace asterism {
namespace feature_level_test {

TEST(FeatureLevel, NeverFalls) {
  ClusterState state;
  ASSERT_TRUE(state.apply(1, ClusterState::raise_level_command(newest_feature_level)));
  ASSERT_TRUE(state.apply(2, ClusterState::raise_level_command(floor_feature_level)));
  EXPECT_EQ(state.level(), newest_feature_level);
  ClusterState again;
  ASSERT_TRUE(again.restore(state.snapshot()));
  EXPECT_EQ(again.level(), newest_feature_level);
}

TEST(FeatureLevel, BeyondWhatTheNodeSupportsNothingIsApplied) {
  ClusterState cluster;
  cluster.set_supported_level(floor_feature_level);
  MetadataState state;
  state.add_section(ClusterState::section_name, cluster);
  state.set_guard([&] { return cluster.check_level(); });
  const auto record = [](const Bytes& command) {
    return MetadataState::encode_record(ClusterState::section_name, command);
  };
  ASSERT_TRUE(state.apply(1, record(ClusterState::raise_level_command(newest_feature_level))));
  EXPECT_FALSE(cluster.check_level());
  const auto refused = state.apply(2, record(ClusterState::set_command("balancer", "off")));
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::unsupported);
  EXPECT_EQ(state.applied_index(), 1u) << "nobody takes it for a node that knows as much";
  EXPECT_TRUE(cluster.settings().balancer);
}

TEST(FeatureLevel, ASnapshotOfALaterLevelIsRefused) {
  ClusterState newer;
  ASSERT_TRUE(newer.apply(1, ClusterState::raise_level_command(newest_feature_level)));
  ClusterState older;
  older.set_supported_level(floor_feature_level);
  const Status refused = older.restore(newer.snapshot());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, ErrorCode::unsupported);
  EXPECT_TRUE(refused.error().message.contains(fmt::format("supports no more than {}", floor_feature_level)));
  EXPECT_FALSE(older.check_level()) << "it remembers why";
}

struct Node final : TestMember {
  explicit Node(sim::Machine& on) : TestMember(on) { boot(run()); }
  ~Node() override { halt(); }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    CO_TRY_STATUS(start(seeds()));
    CO_TRY_STATUS(co_await join());
    EXPECT_FALSE(is_below_floor(cluster.level()));
    co_return Status();
  }
};

TEST(FeatureLevel, AMajorityReachesTheFloorAndOnlyAllNodesTheNewestLevel) {
  sim::Simulation simulation(1);
  for (size_t i = 0; i < 3; ++i)
    simulation.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<Node>(on); });
  const auto node = [&](size_t i) { return static_cast<Node*>(simulation.machine(i).process()); };
  for (size_t i = 0; i < 2; ++i) simulation.machine(i).start();
  ASSERT_TRUE(simulation.run_until([&] { return node(0) != nullptr && node(0)->ready; }, 60s));
  simulation.run_for(10s);
  EXPECT_EQ(node(0)->cluster.level(), floor_feature_level);
  simulation.machine(2).start();
  EXPECT_TRUE(simulation.run_until([&] { return node(0)->cluster.level() == newest_feature_level; }, 10s));
}

}  // namespace feature_level_test
}  // namespace asterism
