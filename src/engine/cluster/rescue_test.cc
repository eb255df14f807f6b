// Plans of rescues, their change of members, and whole rescues on simulated machines.
#include "engine/cluster/rescue.h"

#include <gtest/gtest.h>

#include "engine/cluster/node_sets.h"
#include "engine/cluster/test_commands.h"
#include "engine/cluster/test_member.h"
#include "engine/cluster/tokens.h"
#include "engine/runtime/sim/sim_network.h"

namespace asterism {
namespace rescue_test {

std::set<NodeId> ids(std::initializer_list<uint32_t> numbers) {
  std::set<NodeId> nodes;
  for (const uint32_t number : numbers) nodes.insert(NodeId{number});
  return nodes;
}

NodeInfo info(uint32_t id, const char* datacenter = "dc1", uint32_t machine = 0) {
  NodeInfo node;
  node.id = NodeId{id};
  node.name = fmt::format("n{}", id);
  node.place = {.datacenter = datacenter, .rack = "rack1", .machine = NodeId{machine}};
  return node;
}

ScopeName name_of(const std::string& scope) { return {.service = "service", .name = scope}; }

const std::vector<NodeInfo> three{info(1), info(2), info(3)};
const std::vector<NodeInfo> five{info(1), info(2), info(3), info(4), info(5)};
const std::vector<NodeInfo> three_and_two{info(1), info(2), info(3), info(4, "dc2"), info(5, "dc2")};

/// The scope "far" has one replica in dc2. Other shards and the groups have three replicas.
struct Cluster {
  ClusterState state;
  uint64_t index = 0;

  explicit Cluster(const std::vector<NodeInfo>& founders) {
    state.set_placement([](const std::string& scope, int64_t token, const Ring& ring) {
      return scope == "far" ? ring.place_by_rack(token, {{"dc2", 1}}) : ring.place_simple(token, 3);
    });
    apply(ClusterState::bootstrap_command(founders, 4));
    apply(ClusterState::raise_level_command(newest_feature_level));
    state.create_shards("rows");
    state.create_groups("records", 0, 10, 3, ++index);
  }
  void apply(const Bytes& command) { EXPECT_TRUE(state.apply(++index, command)); }
  Result<RescuePlan> plan(const RescueFacts& facts) const { return plan_rescue(state, facts, name_of); }
  std::string refusal(const RescueFacts& facts) const {
    const Result<RescuePlan> planned = plan(facts);
    return planned ? "" : planned.error().message;
  }
  void join(uint32_t id) {
    NodeInfo node = info(id);
    node.tokens = joining_tokens(state.target_ring(), node.place, 4, {3});
    apply(add_node_command(node));
  }
  /// The `gone` nodes take no step.
  void finish(const std::set<NodeId>& gone) {
    for (int phase = 0; phase < 2; ++phase) {
      for (const auto& [id, shard] : std::map(state.shards()))
        for (const NodeId mover : shard.movers())
          if (!gone.contains(mover)) apply(ClusterState::caught_up_command(mover, {{id, shard.epoch}}));
    }
    for (const auto& [id, group] : std::map(state.groups().all()))
      apply(ClusterState::moved_command({{id, group.epoch}}));
    for (uint32_t node = 1; node < 10; ++node)
      if (!gone.contains(NodeId{node})) apply(ClusterState::ready_command(NodeId{node}));
    EXPECT_FALSE(state.change());
  }
  void rescue_without(const std::set<NodeId>& gone) {
    EXPECT_TRUE(state.expel(++index, gone));
    finish(gone);
  }
  void expect_everything_on(const std::set<NodeId>& members) const {
    const std::vector<NodeId> nodes(members.begin(), members.end());
    EXPECT_EQ(state.nodes().size(), nodes.size());
    for (const Shard* shard : state.shards_of("rows")) EXPECT_TRUE(same_set(shard->replicas, nodes));
    for (const auto& [id, group] : state.groups().all()) EXPECT_TRUE(same_set(group.replicas, nodes));
  }
};

TEST(PlanOfRescue, GivesUpTheMajorityAndNamesWhatMayBeMissing) {
  Cluster cluster(three);
  cluster.state.create_groups("single", 0, 3, 1, ++cluster.index);
  const auto plan = cluster.plan({.down = ids({2, 3}), .metadata_has_majority = false});
  ASSERT_TRUE(plan);
  EXPECT_EQ(plan->stay, ids({1}));
  EXPECT_EQ(plan->gone_names, (std::vector<std::string>{"n2", "n3"}));
  ASSERT_EQ(plan->missing.size(), 3u);
  EXPECT_EQ(plan->missing[0].what, "2 of 3 parts of single: no replica is left");
  EXPECT_EQ(plan->missing[1].what, "the latest writes to records, rows");
  EXPECT_EQ(plan->missing[2].service, "cluster");
}

TEST(PlanOfRescue, IsRefusedWhileAMajorityIsUp) {
  EXPECT_TRUE(Cluster(three).refusal({}).contains("all members are up"));
  EXPECT_TRUE(Cluster(three).refusal({.down = ids({2})}).contains("asterism node replace n2"));
  EXPECT_TRUE(Cluster(five).refusal({.down = ids({4, 5})}).contains("asterism node remove n4"));
  EXPECT_TRUE(Cluster(three_and_two).refusal({.down = ids({4})}).contains("needs no rescue"));
}

TEST(PlanOfRescue, TakesEitherOfTwoDatacenters) {
  const Cluster cluster(three_and_two);
  EXPECT_EQ(cluster.refusal({.down = ids({4, 5})}), "");
  EXPECT_EQ(cluster.refusal({.down = ids({1, 2, 3}), .metadata_has_majority = false}), "");
}

TEST(PlanOfRescue, IsRefusedWhileOnlySomeCoresOfAMachineAnswer) {
  const Cluster cluster({info(1), info(2), info(3), info(4, "dc1", 1)});
  EXPECT_TRUE(cluster.refusal({.down = ids({2, 3, 4}), .metadata_has_majority = false}).contains("cores of n1"));
}

TEST(PlanOfRescue, SparesASurvivorThatRestartsDuringAnInterruptedRescue) {
  const Cluster cluster({info(1), info(2), info(3), info(4), info(5), info(6)});
  const auto plan = cluster.plan({.down = ids({3, 4, 5, 6}), .shunned = ids({4, 5, 6})});
  ASSERT_TRUE(plan);
  EXPECT_EQ(plan->gone, ids({4, 5, 6}));
}

TEST(PlanOfRescue, IsReadAsItWasWrittenAndNotWhenItIsCut) {
  const RescuePlan plan = Cluster(three).plan({.down = ids({2, 3}), .metadata_has_majority = false}).value();
  Bytes bytes;
  ByteWriter out(bytes);
  write_plan(plan, out);
  for (size_t size = 0; size <= bytes.size(); ++size) {
    ByteReader in(BytesView(bytes).substr(0, size));
    EXPECT_EQ(read_plan(in) == plan, size == bytes.size());
    EXPECT_EQ(in.failed(), size < bytes.size());
  }
}

TEST(Expulsion, LeavesOneReplicaAndJoinsBringTheOthersBack) {
  Cluster cluster(three);
  cluster.rescue_without(ids({2, 3}));
  cluster.expect_everything_on(ids({1}));
  for (const uint32_t joiner : {4u, 5u}) {
    cluster.join(joiner);
    cluster.finish({});
  }
  cluster.expect_everything_on(ids({1, 4, 5}));
}

TEST(Expulsion, KeepsASurvivorThatWasBeingDecommissioned) {
  Cluster cluster(five);
  cluster.apply(remove_node_command(NodeId{1}));
  cluster.rescue_without(ids({3, 4, 5}));
  cluster.expect_everything_on(ids({1, 2}));
}

TEST(Expulsion, GoesOnWithALivingJoinerAndWithoutADeadOne) {
  Cluster cluster(three);
  cluster.join(4);
  cluster.join(5);
  cluster.rescue_without(ids({2, 3, 5}));
  cluster.expect_everything_on(ids({1, 4}));
  EXPECT_TRUE(cluster.state.removed(NodeId{5}));
}

TEST(Expulsion, HasAllNewReplicasCatchUp) {
  Cluster cluster(five);
  ASSERT_TRUE(cluster.state.expel(++cluster.index, ids({3, 4, 5})));
  for (const Shard* shard : cluster.state.shards_of("rows"))
    EXPECT_TRUE(same_set(shard->movers(), {NodeId{1}, NodeId{2}}));
}

TEST(Expulsion, LeavesNoReplicaOnADatacenterThatIsGone) {
  Cluster cluster(three_and_two);
  cluster.state.create_shards("far");
  cluster.rescue_without(ids({4, 5}));
  cluster.expect_everything_on(ids({1, 2, 3}));
  for (const Shard* shard : cluster.state.shards_of("far")) EXPECT_TRUE(shard->holders().empty());
}

TEST(Expulsion, OfAllMembersChangesNothing) {
  Cluster cluster(three);
  const Bytes before = cluster.state.snapshot();
  EXPECT_FALSE(cluster.state.expel(++cluster.index, ids({1, 2, 3})));
  EXPECT_EQ(cluster.state.snapshot(), before);
}

/// Holds the latest command.
struct Note final : group::StoredMachine {
  using StoredMachine::StoredMachine;
  Result<Bytes> take(const group::Entry&, BytesView text) override {
    TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{"note", Bytes(text)}}));
    return Bytes();
  }
  Result<Bytes> text() const {
    TRY(const auto stored, map_.get("note"));
    return stored.value_or("");
  }
};

/// Any command of its section creates groups with a replica on every machine.
struct Node final : TestMember, MetadataSection {
  std::map<ShardId, std::unique_ptr<Note>> notes;
  Rescue rescue{*this};

  explicit Node(sim::Machine& on) : TestMember(on) { boot(run()); }
  ~Node() override { halt(); }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    metadata.state().add_section("notes", *this);
    const auto begin = [this](const GroupInfo& group) -> group::StateMachine& {
      return *(notes[group.id] = std::make_unique<Note>(state(), group.id));
    };
    const auto end = [this](ShardId group) { notes.extract(group).mapped()->stored_map()->erase(); };
    keeper.add_machines("note", {begin, end});
    group_client().answer("note",
                          [this](ShardId group, Bytes) -> Task<Result<Bytes>> { co_return notes.at(group)->text(); });
    CO_TRY_STATUS(co_await rescue.shun_marked());
    CO_TRY_STATUS(start(seeds()));
    const Status joined = co_await join();
    co_return left.is_set() ? Status() : joined;
  }
  Task<Result<Bytes>> plan_and_rescue() {
    CO_TRY(RescuePlan plan, co_await rescue.plan(name_of));
    CO_TRY_STATUS(co_await rescue.carry_out(std::move(plan), ports.executor.now() + 30s));
    co_return Bytes();
  }
  Result<Bytes> apply(uint64_t index, BytesView) override {
    cluster.create_groups("note/", 0, 4, static_cast<uint32_t>(cluster.nodes().size()), index);
    return Bytes();
  }
  Bytes snapshot() const override { return {}; }
  Status restore(BytesView) override { return {}; }
};

/// The parameter is the seed. Even ones have three machines of which the first survives, odd ones two of five.
class SimulatedRescue : public testing::TestWithParam<int> {
 protected:
  void found() {
    for (size_t i = 0; i < machines; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& on) { return std::make_unique<Node>(on); });
    for (size_t i = 0; i < machines; ++i) simulation.machine(i).start();
    ASSERT_TRUE(
        simulation.run_until([&] { return node(0).ready && node(0).cluster.level() == newest_feature_level; }, 60s));
    ASSERT_TRUE(run(0, node(0).metadata.propose("notes", "", soon(0))));
    write(0, "before");
    simulation.run_for(1s);
  }
  Node& node(size_t i) { return static_cast<Node&>(*simulation.machine(i).process()); }
  Instant soon(size_t i) { return simulation.machine(i).executor().now() + 30s; }
  static Task<void> keep(Task<Result<Bytes>> task, std::shared_ptr<std::optional<Result<Bytes>>> outcome) {
    *outcome = co_await std::move(task);
  }
  Result<Bytes> run(size_t i, Task<Result<Bytes>> task) {
    const auto outcome = std::make_shared<std::optional<Result<Bytes>>>();
    simulation.machine(i).spawn(keep(std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome->has_value(); }, 120s));
    return outcome->value();
  }
  void write(size_t i, const Bytes& text) {
    for (const auto& [id, group] : std::map(node(i).cluster.groups().all()))
      EXPECT_TRUE(run(i, node(i).group_client().propose(id, text, soon(i))));
  }
  void expect_notes(const Bytes& text) {
    ASSERT_EQ(node(0).cluster.groups().all().size(), 4u);
    for (const auto& [id, group] : std::map(node(0).cluster.groups().all()))
      EXPECT_EQ(run(0, node(0).group_client().ask(id, "", soon(0))).value_or("no answer"), text);
  }
  void restart_survivors() {
    for (size_t i = 0; i < survivors; ++i) simulation.machine(i).crash(sim::Crash::power);
    for (size_t i = 0; i < survivors; ++i) simulation.machine(i).start();
    ASSERT_TRUE(simulation.run_until([&] { return node(0).ready && node(survivors - 1).ready; }, 60s));
  }
  void destroy_majority() {
    for (size_t i = survivors; i < machines; ++i) simulation.machine(i).crash(sim::Crash::power);
  }
  void rescue() {
    const Result<Bytes> begun = run(0, node(0).plan_and_rescue());
    ASSERT_TRUE(begun) << begun.error().to_string();
    ASSERT_TRUE(simulation.run_until([&] { return node(0).cluster.nodes().size() == survivors; }, 60s));
  }
  bool majority_has_left() {
    for (size_t i = survivors; i < machines; ++i)
      if (!node(i).left.is_set()) return false;
    return true;
  }

  const size_t machines = GetParam() % 2 == 0 ? 3 : 5, survivors = machines / 2;
  sim::Simulation simulation{static_cast<uint64_t>(GetParam())};
};

TEST_P(SimulatedRescue, IsNotDisturbedByAMajorityThatWasOnlyCutOff) {
  found();
  for (uint32_t left = 0; left < survivors; ++left)
    for (auto gone = static_cast<uint32_t>(survivors); gone < machines; ++gone)
      simulation.network().partition({left}, {gone});
  write(survivors, "of the old majority");
  rescue();
  expect_notes("before");
  write(0, "after");
  const group::Term term = node(0).host.raft(metadata_shard).term();
  simulation.network().heal();
  ASSERT_TRUE(simulation.run_until([&] { return majority_has_left(); }, 60s));
  simulation.run_for(5s);
  EXPECT_EQ(node(0).host.raft(metadata_shard).term(), term);
  restart_survivors();
  expect_notes("after");
}

TEST_P(SimulatedRescue, GoesOnAfterAPowerCutWhileTheMajorityReturns) {
  found();
  destroy_majority();
  simulation.machine(0).spawn(keep(node(0).plan_and_rescue(), std::make_shared<std::optional<Result<Bytes>>>()));
  const auto have_shunned = [&] {
    return !node(0).rpc.shunned().empty() && !node(survivors - 1).rpc.shunned().empty();
  };
  ASSERT_TRUE(simulation.run_until(have_shunned, 60s));
  simulation.run_for(GetParam() * 150ms);
  for (size_t i = survivors; i < machines; ++i) simulation.machine(i).start();
  restart_survivors();
  rescue();
  EXPECT_TRUE(simulation.run_until([&] { return majority_has_left(); }, 60s));
  expect_notes("before");
}

INSTANTIATE_TEST_SUITE_P(Seeds, SimulatedRescue, testing::Range(0, 12));

}  // namespace rescue_test
}  // namespace asterism
