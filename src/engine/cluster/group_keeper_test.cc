// Groups that are created, and that move while members change, on simulated machines.
#include <gtest/gtest.h>

#include "engine/cluster/defects.h"
#include "engine/cluster/test_commands.h"
#include "engine/cluster/test_member.h"
#include "engine/cluster/tokens.h"

namespace asterism {
namespace group_keeper_test {

constexpr size_t founders = 3, newcomer = 3;
constexpr uint32_t groups = 4;
constexpr NodeId newcomer_id{4};

/// A newcomer votes while its change can be cancelled, as a node does that replaces another one.
MemberSetup with_early_votes() {
  MemberSetup setup;
  setup.defects.plant(defect::vote_before_membership);
  return setup;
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

/// The command of its section creates groups: a byte for their copies, their count as u32, and their scope.
struct Node final : TestMember, MetadataSection {
  std::map<ShardId, std::unique_ptr<Note>> notes;

  explicit Node(sim::Machine& m) : TestMember(m, {.count = founders}, with_early_votes()) { boot(run()); }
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
    ByteReader in(command);
    const uint32_t copies = in.u8(), count = in.u32_le();
    cluster.create_groups("note/" + std::string(in.sized()), 0, count, copies, index);
    return Bytes();
  }
  Bytes snapshot() const override { return {}; }
  Status restore(BytesView) override { return {}; }
};

class Keepers : public testing::Test {
 protected:
  Keepers() {
    for (size_t i = 0; i <= newcomer; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
    for (size_t i = 0; i < founders; ++i) simulation.machine(i).start();
    EXPECT_TRUE(simulation.run_until([&] { return node(0).cluster.level() == newest_feature_level; }, 60s));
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
  Result<Bytes> create(uint8_t copies, uint32_t count, BytesView name = {}) {
    Bytes command;
    ByteWriter out(command);
    out.u8(copies);
    out.u32_le(count);
    out.sized(name);
    return run(node(0).metadata.propose("notes", std::move(command), soon()));
  }

  sim::Simulation simulation{1};
};

TEST_F(Keepers, BeginManyNewGroupsInRoundsAndALaterOneFirst) {
  constexpr uint32_t many = 600;
  ASSERT_TRUE(create(3, many, "many"));
  ASSERT_TRUE(create(3, 1, "one"));
  const ShardId later = node(0).cluster.groups().all().rbegin()->first;
  ASSERT_TRUE(simulation.run_until([&] { return node(0).notes.contains(later); }, 10s));
  EXPECT_LT(node(0).notes.size(), many / 2);
  const auto all_are_led = [&] {
    return std::ranges::all_of(node(0).cluster.groups().all(), [](const auto& each) { return each.second.term > 0; });
  };
  EXPECT_TRUE(simulation.run_until(all_are_led, 10s));
}

class CancelledJoin : public Keepers, public testing::WithParamInterface<std::tuple<uint8_t, bool>> {
 protected:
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
};

TEST_P(CancelledJoin, LosesNothingOfAGroupWhoseVoterTheNewcomerAlreadyIs) {
  const auto [copies, restarts] = GetParam();
  ASSERT_TRUE(create(copies, groups));
  const auto placed = node(0).cluster.groups().all();
  for (const auto& [id, group] : placed) ASSERT_TRUE(run(node(0).group_client().propose(id, "kept", soon())));

  NodeInfo added = node(0).info(newcomer);
  added.host_id = Bytes(16, 'n');
  added.tokens = joining_tokens(node(0).cluster.ring(), added.place, 16, {3});
  ASSERT_TRUE(change(add_node_command(added)));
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
                         testing::Combine(testing::Values<uint8_t>(1, 2), testing::Bool()));

}  // namespace group_keeper_test
}  // namespace asterism
