// Gossip and the relay of the metadata, among 60 members on simulated machines.
#include <gtest/gtest.h>

#include <iostream>
#include <numeric>

#include "engine/cluster/metadata_relay.h"
#include "engine/cluster/node_sets.h"
#include "engine/cluster/rpc_methods.h"
#include "engine/cluster/rumours.h"
#include "engine/cluster/test_commands.h"
#include "engine/cluster/test_member.h"
#include "engine/runtime/sim/empty_folder.h"
#include "engine/runtime/sim/sim_disk.h"
#include "engine/runtime/sim/sim_network.h"

namespace asterism {
namespace large_cluster_test {

constexpr uint32_t size = 60;
using Suspicions = std::vector<std::pair<NodeId, NodeId>>;  // by which node, and of which

/// Its section counts commands.
struct Node final : TestMember, MetadataSection {
  uint64_t count = 0;
  Suspicions& suspicions;

  Node(sim::Machine& on, bool lost_its_disk, Suspicions& all_suspicions)
      : TestMember(on, {}, with(lost_its_disk)), suspicions(all_suspicions) {
    liveness.on_change([this](NodeId other, bool up) {
      if (!up) suspicions.emplace_back(id, other);
    });
    boot(run());
  }
  ~Node() override { halt(); }
  static MemberSetup with(bool lost_its_disk) {
    MemberSetup options{{.tokens_per_node = 1}};
    options.raft.snapshot_after_bytes = 1 << 10;
    options.raft.recovering = lost_its_disk;
    return options;
  }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    metadata.state().add_section("count", *this);
    co_return co_await start_and_join();
  }
  Result<Bytes> apply(uint64_t, BytesView) override { return std::to_string(++count); }
  Bytes snapshot() const override { return std::to_string(count); }
  Status restore(BytesView snapshot) override {
    count = std::stoull(Bytes(snapshot));
    return {};
  }
};

class LargeCluster : public testing::Test {
 protected:
  void SetUp() override {
    for (uint32_t i = 0; i < size; ++i) {
      simulation.add_machine({});
      install(i, false);
    }
    for (uint32_t i = 0; i < size; ++i) simulation.machine(i).start();
    ASSERT_TRUE(soon([&] { return all([](Node& each) { return each.ready && each.all_up(); }); }, 10s));
    // At once, while the nodes turn from learners into fetchers.
    ASSERT_TRUE(propose(size / 2));
    ASSERT_TRUE(all([](Node& each) { return each.count == 1; }));
    simulation.run_for(3s);
    suspicions.clear();
  }
  void TearDown() override {
    if (HasFailure()) std::cerr << simulation.story().substr(0, 100'000);
  }

  void install(uint32_t machine, bool lost) {
    simulation.machine(machine).set_process(
        [this, lost](sim::Machine& on) { return std::make_unique<Node>(on, lost, suspicions); });
  }
  Node& node(uint32_t machine) { return static_cast<Node&>(*simulation.machine(machine).process()); }
  bool all(const std::function<bool(Node&)>& holds) {
    for (uint32_t i = 0; i < size; ++i)
      if (simulation.machine(i).running() && !holds(node(i))) return false;
    return true;
  }
  bool soon(const std::function<bool()>& condition, Duration limit) {
    for (const Instant until = simulation.now() + limit; !condition(); simulation.run_for(20ms))
      if (simulation.now() >= until) return false;
    return true;
  }
  /// Whether each node that runs takes exactly those for up that run on its own side.
  bool views_are_right(uint32_t second_side = size) {
    return all([&](Node& each) {
      for (uint32_t i = 0; i < size; ++i) {
        const bool is_near = (i < second_side) == (each.machine.index() < second_side);
        if (each.liveness.up(NodeId{i + 1}) != (is_near && simulation.machine(i).running())) return false;
      }
      return true;
    });
  }
  template <class T>
  Result<T> finish(Node& on, Task<Result<T>> task) {
    std::optional<Result<T>> outcome;
    on.machine.spawn([](Task<Result<T>> inner, std::optional<Result<T>>& into) -> Task<void> {
      into = co_await std::move(inner);
    }(std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 60s));
    return *outcome;
  }
  bool propose(uint32_t machine, size_t bytes = 1) {
    Node& on = node(machine);
    return finish(on, on.metadata.propose("count", Bytes(bytes, 'x'), on.ports.executor.now() + 10s)).has_value();
  }
  Status barrier(uint32_t machine) {
    return finish(node(machine), node(machine).metadata.barrier(node(machine).ports.executor.now() + 5s));
  }
  void cut(uint32_t second_side) {
    std::vector<uint32_t> first(second_side), second(size - second_side);
    std::iota(first.begin(), first.end(), 0);
    std::iota(second.begin(), second.end(), second_side);
    simulation.network().partition(first, second);
  }

  Suspicions suspicions;
  sim::Simulation simulation{1};
};

TEST_F(LargeCluster, ANodePingsFewAndTheLeaderTalksToVotersOnly) {
  EXPECT_TRUE(all([](Node& each) { return each.liveness.pinged() <= neighbour_rings; }));
  EXPECT_TRUE(all([](Node& each) { return each.host.raft(metadata_shard).configuration().members().size() == 5; }));
  EXPECT_TRUE(all([](Node& each) { return each.liveness.level_of(NodeId{size}) == newest_feature_level; }));
  simulation.run_for(5s);
  EXPECT_TRUE(all([](Node& each) { return each.host.counters().quiet == 1; }));
  EXPECT_EQ(suspicions.size(), 0u);
}

TEST_F(LargeCluster, AllNoticeADeathAndAReturnWithinTwoSeconds) {
  for (const sim::Crash how : {sim::Crash::kill, sim::Crash::power}) {
    simulation.machine(30).crash(how);
    EXPECT_TRUE(soon([&] { return views_are_right(); }, how == sim::Crash::kill ? 1s : 2s));
    EXPECT_EQ(std::exchange(suspicions, {}).size(), size - 1);
    simulation.machine(30).start();
    EXPECT_TRUE(soon([&] { return views_are_right(); }, 2s));
    simulation.run_for(3s);
  }
  EXPECT_EQ(suspicions.size(), 0u);
}

TEST_F(LargeCluster, ManyThatDieAtOnceAreNoticedOnceByEach) {
  // Connections that exist end otherwise than those that are being opened.
  for (uint32_t i = 0; i < size; ++i)
    for (uint32_t other = 1; other <= size; ++other) node(i).rpc.send(NodeId{other}, rpc_method::metadata_wait, {});
  simulation.run_for(1s);
  constexpr uint32_t dead = 12;
  for (uint32_t i = size - dead; i < size; ++i) simulation.machine(i).crash(sim::Crash::power);
  EXPECT_TRUE(soon([&] { return views_are_right(); }, 1400ms));
  simulation.run_for(3s);
  EXPECT_EQ(suspicions.size(), dead * (size - dead));
}

TEST_F(LargeCluster, ANodeThatDiesWithAllThatPingItIsNoticed) {
  const NodeId victim{40};
  for (size_t ring = 0; ring < neighbour_rings; ++ring) {
    NodeId before{1};
    for (NodeId other{2}; other.value <= size; ++other.value)
      if (other != victim && ring_distance(ring, other, victim) < ring_distance(ring, before, victim)) before = other;
    if (simulation.machine(before.value - 1).running()) simulation.machine(before.value - 1).crash(sim::Crash::power);
  }
  simulation.machine(victim.value - 1).crash(sim::Crash::power);
  EXPECT_TRUE(soon([&] { return views_are_right(); }, 3s));
}

TEST_F(LargeCluster, BothSidesOfAPartitionKnowItAndItsEndDisturbsNobody) {
  for (const uint32_t second_side : {30u, 55u, 59u}) {
    cut(second_side);
    EXPECT_TRUE(soon([&] { return views_are_right(second_side); }, 8s)) << second_side;
    EXPECT_TRUE(propose(20));
    EXPECT_FALSE(barrier(size - 1));
    suspicions.clear();
    simulation.network().heal();
    EXPECT_TRUE(soon([&] { return views_are_right(); }, 5s)) << second_side;
    EXPECT_TRUE(barrier(size - 1));
    EXPECT_EQ(node(size - 1).count, node(0).count);
    simulation.run_for(3s);
    // A connection across the partition may take a moment more than a rumour.
    for (const auto& [by, of] : suspicions) EXPECT_NE(by.value > second_side, of.value > second_side) << second_side;
  }
}

TEST_F(LargeCluster, OneEndOfABrokenLinkStepsAsideAndNoOtherNode) {
  NodeId neighbour{1};
  for (NodeId other{2}; other.value < size; ++other.value)
    if (ring_distance(0, NodeId{size}, other) < ring_distance(0, NodeId{size}, neighbour)) neighbour = other;
  simulation.network().partition({size - 1}, {neighbour.value - 1});
  simulation.run_for(20s);
  EXPECT_FALSE(node(size - 1).liveness.up(neighbour));
  const NodeId aside{size};
  EXPECT_TRUE(all([&](Node& each) { return each.id == aside || !each.liveness.up(aside); }));
  EXPECT_TRUE(all([&](Node& each) { return each.id == neighbour || each.liveness.answers(aside); }));
  // Each of the others has given up that end once, and that end its neighbour.
  EXPECT_EQ(std::ranges::count(suspicions, aside, &Suspicions::value_type::second), size - 1);
  EXPECT_EQ(suspicions.size(), size);
}

TEST_F(LargeCluster, AFewThatStartAloneFindOneAnother) {
  for (uint32_t i = 0; i < size; ++i) simulation.machine(i).crash(sim::Crash::power);
  for (const uint32_t i : {0, 2, 4, 50}) simulation.machine(i).start();
  EXPECT_TRUE(soon([&] { return views_are_right(); }, 10s));
  EXPECT_TRUE(propose(50));
}

TEST_F(LargeCluster, EveryNodeHasAProposalWhenItReturns) {
  for (uint32_t round = 1; round <= 6; ++round) {
    ASSERT_TRUE(propose(round * 9));
    EXPECT_TRUE(all([&](Node& each) { return each.count == 1 + round; })) << round;
  }
}

TEST_F(LargeCluster, ABarrierWaitsForWhatItsSourceHasNotPassedOn) {
  const uint32_t last = size - 1;
  std::vector<NodeId> nodes;
  for (const auto& [id, info] : node(last).cluster.nodes()) nodes.push_back(id);
  const auto sources = relay_sources(NodeId{size}, nodes, node(last).host.raft(metadata_shard).configuration().voters);
  // The parent hears late from the grandparent.
  simulation.network().clog(sources[1].value - 1, sources[0].value - 1, 300ms);
  Node& teller = node(sources[1].value - 1);
  ASSERT_TRUE(finish(teller, teller.metadata.tell("count", "x", teller.ports.executor.now() + 5s)));
  ASSERT_EQ(node(last).count, 1u);
  ASSERT_TRUE(barrier(last));
  EXPECT_EQ(node(last).count, 2u);
}

TEST_F(LargeCluster, TheLogReachesAllPastDeadSourcesAndADeadLeader) {
  const uint32_t leader = node(0).metadata.leader().value - 1;
  for (const uint32_t i : {leader, 5u, 6u}) simulation.machine(i).crash(sim::Crash::power);
  simulation.run_for(2500ms);
  ASSERT_TRUE(propose(size - 1));
  EXPECT_TRUE(soon([&] { return all([](Node& each) { return each.count == 2; }); }, 1s));
}

TEST_F(LargeCluster, NobodyNamesALeaderWithoutAMajority) {
  const NodeId leader = node(0).metadata.leader();
  for (uint32_t i = 0, killed = 0; killed < 3; ++i) {
    if (i + 1 == leader.value) continue;
    simulation.machine(i).crash(sim::Crash::kill);
    ++killed;
  }
  EXPECT_FALSE(barrier(size - 1));
  EXPECT_TRUE(soon([&] { return all([](Node& each) { return !each.metadata.leader(); }); }, 5s));
}

TEST_F(LargeCluster, NodesThatAreFarBehindOrHaveLostTheirDisksGetASnapshot) {
  const std::vector<uint32_t> late{2, 5, 45};
  for (const uint32_t i : late) simulation.machine(i).crash(sim::Crash::kill);
  simulation.run_for(2s);
  for (int i = 0; i < 10; ++i) ASSERT_TRUE(propose(20, 4 << 10));
  for (const uint32_t i : {2, 45}) {
    sim::empty_folder(simulation.machine(i).disk().store(), "");
    install(i, true);
  }
  for (const uint32_t i : late) simulation.machine(i).start();
  const auto is_whole = [](Node& each) { return each.ready && each.count == 11 && !each.host.recovering(); };
  EXPECT_TRUE(soon([&] { return all(is_whole); }, 10s));
}

TEST_F(LargeCluster, AnotherNodeVotesWhenAVoterIsRemoved) {
  simulation.machine(1).crash(sim::Crash::power);
  simulation.run_for(3s);
  const Bytes removal = remove_node_command(NodeId{2}, true);
  ASSERT_TRUE(finish(node(50), node(50).metadata.propose("cluster", removal, node(50).ports.executor.now() + 5s)));
  const auto has_new_voters = [](Node& each) {
    const raft::Configuration& now = each.host.raft(metadata_shard).configuration();
    return now.voters.size() == 5 && now.members().size() == 5 && !now.contains(NodeId{2});
  };
  EXPECT_TRUE(soon([&] { return all(has_new_voters); }, 5s));
  for (const uint32_t i : {0, 2}) simulation.machine(i).crash(sim::Crash::kill);
  simulation.run_for(2s);
  EXPECT_TRUE(propose(50));
}

TEST(RelaySources, FormShallowTreesWithFewChildren) {
  std::vector<NodeId> nodes;
  for (uint32_t id = 1; id <= 1100; ++id) nodes.push_back(NodeId{id});
  const std::vector<NodeId> voters{NodeId{3}, NodeId{70}, NodeId{71}, NodeId{500}, NodeId{1100}};
  std::map<NodeId, size_t> children;
  for (const NodeId node : nodes) {
    if (contains(voters, node)) continue;
    const std::vector<NodeId> sources = relay_sources(node, nodes, voters);
    EXPECT_LE(sources.size(), voters.size() + 2);
    EXPECT_FALSE(contains(sources, node));
    EXPECT_TRUE(contains(relay_children_of(sources.front(), nodes, voters), node));
    EXPECT_LE(++children[sources.front()], relay_children);
  }
}

}  // namespace large_cluster_test
}  // namespace asterism
