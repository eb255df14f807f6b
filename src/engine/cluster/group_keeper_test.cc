// Groups that move while members change, on simulated machines.
#include <gtest/gtest.h>

#include "engine/cluster/test_member.h"
#include "engine/cluster/tokens.h"

namespace asterism {
namespace group_keeper_test {

constexpr size_t founders = 3, newcomer = 3;
constexpr uint32_t groups = 4;
constexpr NodeId newcomer_id{4};
/// Later on, a node has no vote while its join can be cancelled.
constexpr FeatureLevel early_votes_level = late_votes_feature_level - 1;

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

/// The command of its section creates the groups, with as many copies as its byte says.
struct Node final : TestMember, MetadataSection {
  std::map<ShardId, std::unique_ptr<Note>> notes;

  explicit Node(sim::Machine& m) : TestMember(m, {.count = founders}, {{.supported_level = early_votes_level}}) {
    boot(run());
  }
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
    CO_TRY_STATUS(start(seeds()));
    // The newcomer may learn at its restart that it has left.
    if (const Status joined = co_await join(); !joined && id != newcomer_id) co_return joined;
    co_return Status();
  }
  Result<Bytes> apply(uint64_t index, BytesView command) override {
    cluster.create_groups("note/", 0, groups, static_cast<uint32_t>(command[0]), index);
    return Bytes();
  }
  Bytes snapshot() const override { return {}; }
  Status restore(BytesView) override { return {}; }
};

class CancelledJoin : public testing::TestWithParam<std::tuple<char, bool>> {
 protected:
  CancelledJoin() {
    for (size_t i = 0; i <= newcomer; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
    for (size_t i = 0; i < founders; ++i) simulation.machine(i).start();
    EXPECT_TRUE(simulation.run_until([&] { return node(0).cluster.level() == early_votes_level; }, 60s));
  }
  Node& node(size_t i) { return static_cast<Node&>(*simulation.machine(i).process()); }
  Instant soon() { return simulation.machine(0).executor().now() + 30s; }
  Result<Bytes> run(Task<Result<Bytes>> task) {
    std::optional<Result<Bytes>> outcome;
    simulation.machine(0).spawn([](Task<Result<Bytes>> inner, std::optional<Result<Bytes>>& out) -> Task<void> {
      out = co_await std::move(inner);
    }(std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 120s));
    return std::move(*outcome);
  }
  Result<Bytes> change(Bytes command) {
    return run(node(0).metadata.propose(ClusterState::section_name, std::move(command), soon()));
  }
  /// A group of which the newcomer is a voter, while the metadata does not say so yet.
  ShardId half_moved() {
    for (const auto& [id, note] : node(newcomer).notes)
      if (const raft::Configuration& now = node(newcomer).host.raft(id).configuration();
          now.is_voter(newcomer_id) && !node(0).cluster.groups().find(id)->has_replica(newcomer_id))
        return id;
    return {};
  }

  sim::Simulation simulation{1};
};

TEST_P(CancelledJoin, LosesNothingOfAGroupWhoseVoterTheNewcomerAlreadyIs) {
  const auto [copies, restarts] = GetParam();
  ASSERT_TRUE(run(node(0).metadata.propose("notes", Bytes(1, copies), soon())));
  const auto placed = node(0).cluster.groups().all();
  for (const auto& [id, group] : placed) ASSERT_TRUE(run(node(0).group_client().propose(id, "kept", soon())));

  NodeInfo added = node(0).info(newcomer);
  added.host_id = Bytes(16, 'n');
  added.tokens = joining_tokens(node(0).cluster.ring(), added.place, 16, {3});
  ASSERT_TRUE(change(ClusterState::add_node_command(added)));
  simulation.machine(newcomer).start();
  ShardId caught;
  ASSERT_TRUE(simulation.run_until([&] { return static_cast<bool>(caught = half_moved()); }, 60s));
  ASSERT_TRUE(change(ClusterState::cancel_command(newcomer_id)));
  ASSERT_FALSE(node(0).cluster.groups().find(caught)->holds(newcomer_id)) << "the move ended before it was cancelled";
  if (restarts) {
    simulation.machine(newcomer).crash(sim::Crash::kill);
    simulation.machine(newcomer).start();
  }

  ASSERT_TRUE(simulation.run_until([&] { return !node(0).cluster.change(); }, 120s));
  simulation.machine(newcomer).crash(sim::Crash::power);
  for (const auto& [id, group] : placed) {
    EXPECT_EQ(run(node(0).group_client().ask(id, "", soon())).value_or("no answer"), "kept");
    EXPECT_EQ(node(0).cluster.groups().find(id)->replicas.size(), group.replicas.size());
  }
}

INSTANTIATE_TEST_SUITE_P(CopiesAndRestarts, CancelledJoin,
                         testing::Combine(testing::Values<char>(1, 2), testing::Bool()));

}  // namespace group_keeper_test
}  // namespace asterism
