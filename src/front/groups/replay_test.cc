#include "front/groups/replay.h"

#include <gtest/gtest.h>

#include "engine/cluster/test_member.h"
#include "front/groups/group_set.h"
#include "front/groups/group_set.pb.h"
#include "front/groups/service_group.h"

namespace asterism {
namespace group_replay_test {

/// A member that never starts, so that its metadata gets only the test's entries.
struct Node final : TestMember {
  std::optional<ServiceGroup> group;
  std::optional<GroupSet> set;

  explicit Node(sim::Machine& on) : TestMember(on) { boot(run()); }
  ~Node() override { halt(); }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    group.emplace(*this, ServiceGroup::Options{.section = "jobs", .scope = "jobs/", .folder = "jobs"}, nullptr,
                  nullptr);
    set.emplace(*this, GroupSet::Options{.name = "queues", .folder = "queues", .groups = 1, .rpc_method = 9000},
                nullptr);
    co_return Status();
  }
};

TEST(GroupReplay, AGroupThatWasRefusedAtItsLevelIsNotCreated) {
  sim::Simulation simulation(1);
  sim::Machine& machine = simulation.add_machine({});
  machine.set_process([](sim::Machine& on) { return std::make_unique<Node>(on); });
  machine.start();
  ASSERT_TRUE(
      simulation.run_until([&] { return machine.process() && static_cast<Node*>(machine.process())->ready; }, 9s));
  Node& node = static_cast<Node&>(*machine.process());
  group_set::Create create;
  create.mutable_layout()->set_groups(1);
  const auto groups_at = [&](FeatureLevel level) {
    EXPECT_TRUE(node.cluster.apply(1, ClusterState::raise_level_command(level)));
    std::ignore = node.metadata.state().apply(2, MetadataState::encode_record("jobs", "\1"));
    std::ignore = node.metadata.state().apply(3, MetadataState::encode_record("queues", create.SerializeAsString()));
    return node.cluster.groups().all().size();
  };
  EXPECT_EQ(groups_at(7), 0u);
  EXPECT_EQ(groups_at(12), 1u);
  EXPECT_EQ(groups_at(13), 2u);
}

}  // namespace group_replay_test
}  // namespace asterism
