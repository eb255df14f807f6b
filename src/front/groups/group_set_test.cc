// A service with many groups, over real RPC, write-ahead log and simulated machines.
#include "front/groups/group_set.h"

#include <gtest/gtest.h>

#include <sstream>

#include "engine/cluster/defects.h"
#include "engine/cluster/test_commands.h"
#include "engine/cluster/test_member.h"
#include "engine/runtime/sim/sim_network.h"
#include "engine/runtime/test_cancel.h"
#include "front/groups/group_set_format.h"

namespace asterism {
namespace group_set_test {

using Words = std::vector<std::string>;
using Answer = Result<std::optional<Bytes>>;
constexpr uint32_t groups = 6;

/// Keeps the words that it was told, in order. A question is a word, and is answered once that word was said.
///   say WORD                 keeps the word
///   big BYTES WORD           the same, with an outcome of that size
///   noisy WORD               the same, and then notifies more than a replica remembers
///   needs WORD COMMAND       fails with `overloaded` until the word was said
///   pass GROUP COMMAND       hands the command over
///   after MS NAME COMMAND    sets a timer
///   level                    keeps the entry's feature level as a word
///   cancel NAME              cancels it
///   put HEX                  stores something under that key, and answers the number of keys from there on
struct Journal final : GroupMachine {
  Words words;
  mutable size_t questions = 0;
  bool runs_on_fibers = false;

  using GroupMachine::GroupMachine;
  bool gives_way() const override { return runs_on_fibers; }
  static Bytes key(uint64_t number) { return fmt::format("w{:09}", number); }
  bool has(BytesView word) const { return std::ranges::find(words, word) != words.end(); }
  Result<Bytes> say(const std::string& word) {
    TRY_STATUS(map().apply(std::vector<OrderedMap::Change>{{key(words.size()), word}}));
    words.push_back(word);
    notify(word);
    return std::to_string(words.size());
  }
  Result<Bytes> put(const std::string& hex) {
    Bytes key;
    EXPECT_TRUE(from_hex(hex, key));
    TRY_STATUS(map().apply(std::vector<OrderedMap::Change>{{key, "no record"}}));
    size_t keys = 0;
    TRY_STATUS(map().scan(key, "\xff\xff", [&](BytesView, BytesView) { return ++keys > 0; }));
    return std::to_string(keys);
  }
  Result<Bytes> take(BytesView command) override {
    std::istringstream in{Bytes(command)};
    std::string verb, word, rest;
    int64_t number = 0;
    in >> verb;
    if (verb == "big" || verb == "pass" || verb == "after") in >> number;
    if (verb != "pass") in >> word;
    std::getline(in, rest);
    const auto done = [](const Status& status) { return status ? Result<Bytes>() : fail(status.error()); };
    if (verb == "say") return say(word);
    if (verb == "level") return say(std::to_string(level()));
    if (verb == "put") return put(word);
    if (verb == "big") return say(word) ? Bytes(number, 'x') : Bytes();
    if (verb == "needs") return has(word) ? take(rest) : fail(ErrorCode::overloaded, "not yet");
    if (verb == "pass") return done(hand_over(static_cast<uint32_t>(number), rest));
    if (verb == "after") return done(set_timer(word, {now().us + number * 1000}, rest));
    if (verb == "cancel") return done(cancel_timer(word));
    if (verb != "noisy") return fail(ErrorCode::invalid_argument, "no such verb");
    Result<Bytes> said = say(word);
    for (size_t i = 0; i < group_set::RecentChanges::changes_max; ++i) notify("noise");
    return said;
  }
  Answer answer(BytesView word) const override {
    ++questions;
    if (word == "refuse") return fail(ErrorCode::not_found, "as you wish");
    if (!has(word)) return std::nullopt;
    return Bytes(word);
  }
  Status load() override {
    words.clear();
    return map().scan("w", "x", [&](BytesView, BytesView word) {
      words.emplace_back(word);
      return true;
    });
  }
};

struct Shape {
  uint64_t seed = 1;
  size_t machines = 3;
  std::optional<Defect> planted{};
  FeatureLevel level = newest_feature_level;
  uint64_t map_entry_bytes_most = raft::HostOptions().map_entry_bytes_most;
  bool gives_way = false;  // wherever it can, and the store is flushed at every opportunity
  GroupSet::Options set{.name = "journals", .folder = "journals", .groups = groups, .rpc_method = 9000};
};

struct Node final : TestMember {
  std::optional<GroupSet> set;

  static MemberSetup small(const Shape& shape) {
    MemberSetup chosen{{.supported_level = shape.level}};
    chosen.raft.snapshot_after_bytes = 20'000;
    chosen.raft.map_entry_bytes_most = shape.map_entry_bytes_most;
    chosen.raft.snapshot_chunk_bytes = 5000;
    if (shape.gives_way) chosen.state.memtable_bytes = 16 << 10;
    if (shape.planted) chosen.defects.plant(*shape.planted);
    return chosen;
  }
  Node(sim::Machine& m, const Shape& shape) : TestMember(m, {}, small(shape)) {
    if (shape.gives_way) m.executor().set_slice_work(1);
    boot(run(shape.set, shape.gives_way));
  }
  ~Node() override { halt(); }
  Task<Status> run(GroupSet::Options chosen, bool gives_way) {
    CO_TRY_STATUS(co_await open());
    set.emplace(*this, std::move(chosen), [gives_way](const GroupMachine::Context& context) {
      auto made = std::make_shared<Journal>(context);
      made->runs_on_fibers = gives_way;
      return made;
    });
    co_return co_await start_and_join();
  }
  Journal* journal(uint32_t group) const { return static_cast<Journal*>(set->machine(group).get()); }
  const GroupInfo& info(uint32_t group) const {
    const auto has_number = [&](const auto& entry) { return entry.second.number == group; };
    return std::ranges::find_if(cluster.groups().all(), has_number)->second;
  }
};

template <class T>
using Later = std::shared_ptr<std::optional<T>>;

struct Cluster {
  Shape shape;
  sim::Simulation simulation{shape.seed};

  explicit Cluster(Shape chosen = {}) : shape(std::move(chosen)) {
    for (size_t i = 0; i < shape.machines; ++i)
      simulation.add_machine({}).set_process([this](sim::Machine& m) { return std::make_unique<Node>(m, shape); });
    start_all();
  }
  sim::Machine& machine(size_t i) { return simulation.machine(i); }
  bool runs(size_t i) { return machine(i).running() && machine(i).process() != nullptr && node(i).ready; }
  Node& node(size_t i) { return static_cast<Node&>(*machine(i).process()); }
  GroupSet& set(size_t i) { return *node(i).set; }
  Instant in(size_t at, Duration time = 30s) { return machine(at).executor().now() + time; }

  void start_all() {
    for (size_t i = 0; i < shape.machines; ++i)
      if (!machine(i).running()) machine(i).start();
    for (size_t i = 0; i < shape.machines; ++i) EXPECT_TRUE(simulation.run_until([&] { return runs(i); }, 60s));
  }
  void restart_all() {
    for (size_t i = 0; i < shape.machines; ++i) machine(i).crash(sim::Crash::power);
    start_all();
  }
  template <class T>
  Later<T> start(size_t at, Task<T> task) {
    const auto outcome = std::make_shared<std::optional<T>>();
    machine(at).spawn(
        [](Task<T> inner, Later<T> out) -> Task<void> { *out = co_await std::move(inner); }(std::move(task), outcome));
    return outcome;
  }
  template <class T>
  T finish(const Later<T>& outcome) {
    EXPECT_TRUE(simulation.run_until([&] { return outcome->has_value(); }, 120s));
    return outcome->value();
  }
  Later<Result<Bytes>> start_telling(size_t at, uint32_t group, Bytes command) {
    return start(at, set(at).propose(group, std::move(command), in(at)));
  }
  Result<Bytes> tell(size_t at, uint32_t group, Bytes command) {
    return finish(start_telling(at, group, std::move(command)));
  }
  Answer ask(size_t at, uint32_t group, Bytes word) {
    return finish(start(at, set(at).query(group, std::move(word), in(at))));
  }
  Later<Answer> start_waiting(size_t at, uint32_t group, const Bytes& word, Duration limit = 60s) {
    return start(at, set(at).wait(group, word, {"another subject", word}, in(at, limit)));
  }
  /// Of a group that exists.
  size_t leader(uint32_t group) {
    size_t found = 0;
    const auto is_found = [&] {
      for (found = 0; found < shape.machines; ++found)
        if (runs(found) && set(found).is_leader(group)) return true;
      return false;
    };
    EXPECT_TRUE(simulation.run_until(is_found, 60s));
    return found;
  }
  /// Creates the group, and returns its leader when all nodes know it.
  size_t prepare(uint32_t group) {
    for (size_t i = 0; i < shape.machines; ++i) EXPECT_TRUE(tell(i, group, "cancel nothing"));
    simulation.run_for(1s);
    return leader(group);
  }
  Words words(uint32_t group) {
    size_t at = 0;
    while (!runs(at)) ++at;
    EXPECT_TRUE(ask(at, group, "anything"));
    return node(leader(group)).journal(group)->words;
  }
  const raft::Raft& raft(size_t at, uint32_t group) { return node(at).host.raft(node(at).info(group).id); }
  Words verify() { return finish(start(0, set(0).verify(in(0)))); }
};

TEST(GroupSet, AnEntryKeepsTheLevelAtWhichItWasProposed) {
  Cluster cluster({.level = floor_feature_level});
  ASSERT_TRUE(cluster.tell(0, 1, "level"));
  cluster.shape.level = newest_feature_level;
  cluster.restart_all();
  ASSERT_TRUE(cluster.tell(0, 1, "level"));
  const Words levels{std::to_string(floor_feature_level), std::to_string(newest_feature_level)};
  EXPECT_EQ(cluster.words(1), levels);
  // The replicas apply both entries again, now at the newest level.
  cluster.restart_all();
  EXPECT_EQ(cluster.words(1), levels);
}

TEST(GroupSet, LargeEntriesThatOutrunTheirSnapshotsSurviveALossOfPower) {
  Cluster cluster;
  cluster.prepare(1);
  Words said;
  for (int round = 0; round < 6; ++round) {
    std::vector<Later<Result<Bytes>>> outcomes;
    for (size_t node = 0; node < 3; ++node) {
      said.push_back(fmt::format("word{}{}", round, node));
      outcomes.push_back(cluster.start_telling(node, 1, fmt::format("say {} {}", said.back(), Bytes(50'000, 'x'))));
    }
    for (const auto& outcome : outcomes) ASSERT_TRUE(cluster.finish(outcome));
    if (round % 2 == 1) cluster.restart_all();
  }
  EXPECT_TRUE(std::ranges::is_permutation(cluster.words(1), said));
  EXPECT_EQ(cluster.verify(), Words());
}

/// A word that is applied twice or not at all shows in the journal.
TEST(GroupSet, ALossOfPowerAtAnyStepOfACheckpointLosesAndRepeatsNothing) {
  constexpr uint32_t used_groups = 2, words_of_a_round = 8;
  Cluster cluster({.machines = 1, .gives_way = true});
  std::array<Words, used_groups> kept;
  size_t cuts_within_parts = 0;
  bool was_cut = true;
  for (size_t steps = 0; was_cut; ++steps) {
    for (uint32_t group = 0; group < used_groups; ++group) ASSERT_TRUE(cluster.tell(0, group, "cancel nothing"));
    const Instant end = cluster.simulation.now() + 100ms;
    std::array<Words, used_groups> told = kept;
    std::array<std::vector<Later<Result<Bytes>>>, used_groups> outcomes;
    for (uint32_t i = 0; i < words_of_a_round; ++i) {
      const uint32_t group = i % used_groups;
      told[group].push_back(fmt::format("{}.{}", steps, i));
      // Each round causes a snapshot, and its outcomes exceed what the groups may hold.
      outcomes[group].push_back(
          cluster.start_telling(0, group, fmt::format("big 9000 {} {}", told[group].back(), Bytes(6000, 'x'))));
    }
    for (size_t step = 0; step < steps && was_cut; ++step)
      was_cut = cluster.simulation.step() && cluster.simulation.now() < end;
    for (uint32_t group = 0; group < used_groups; ++group)
      cuts_within_parts += cluster.node(0).journal(group)->stored_map()->is_partly_written();
    cluster.restart_all();

    for (uint32_t group = 0; group < used_groups; ++group) {
      const auto acknowledged = std::ranges::count_if(outcomes[group], [](auto& each) { return *each && **each; });
      const size_t least = kept[group].size() + static_cast<size_t>(acknowledged);
      kept[group] = cluster.words(group);
      ASSERT_GE(kept[group].size(), least) << steps;
      ASSERT_LE(kept[group].size(), told[group].size()) << steps;
      ASSERT_TRUE(std::equal(kept[group].begin(), kept[group].end(), told[group].begin())) << steps;
    }
  }
  EXPECT_GT(cuts_within_parts, 0u);
}

TEST(GroupSet, HeldChangesReachTheStoreWithoutFurtherEntries) {
  for (const bool gives_way : {false, true}) {
    Cluster cluster({.gives_way = gives_way});
    const size_t leader = cluster.prepare(1);
    ASSERT_TRUE(cluster.tell(leader, 1, "say word"));
    EXPECT_TRUE(cluster.node(leader).journal(1)->stored_map()->holds_changes());
    cluster.simulation.run_for(group::StoredMap::held_time_max);
    for (size_t at = 0; at < 3; ++at) EXPECT_FALSE(cluster.node(at).journal(1)->stored_map()->holds_changes());
  }
}

TEST(GroupSet, ALeaderThatIsCutOffStopsReadingItself) {
  Cluster cluster;
  const size_t deposed = cluster.prepare(1), other = (deposed + 1) % 3;
  size_t seen = 0;
  const auto read_here = [&](size_t at) {
    const auto count = [&](const GroupMachine& machine) { seen = static_cast<const Journal&>(machine).words.size(); };
    return cluster.finish(cluster.start(at, cluster.set(at).read_here(1, count, cluster.in(at, 2s))));
  };
  ASSERT_TRUE(cluster.tell(other, 1, "say first"));
  ASSERT_TRUE(read_here(deposed));
  EXPECT_EQ(seen, 1u);
  EXPECT_EQ(read_here(other).error().code, ErrorCode::not_leader);

  cluster.machine(deposed).freeze(10s);
  ASSERT_TRUE(cluster.tell(other, 1, "say second"));
  EXPECT_TRUE(!read_here(deposed) || seen == 2);
}

TEST(GroupSet, GroupsShareTheMemoryForTheirEntries) {
  const auto has_kept_all_entries = [](uint64_t bytes_most) {
    Cluster cluster({.map_entry_bytes_most = bytes_most});
    // Each group stays below snapshot_after_bytes.
    for (uint32_t i = 0; i < 12; ++i) EXPECT_TRUE(cluster.tell(0, i % 3, "cancel " + Bytes(3000, 'x')));
    cluster.simulation.run_for(1s);
    return cluster.node(0).host.bytes_behind(cluster.node(0).info(0).id, {}) != UINT64_MAX;
  };
  EXPECT_TRUE(has_kept_all_entries(100'000));
  EXPECT_FALSE(has_kept_all_entries(20'000));
}

TEST(GroupSet, ALeaderWhoseClockJumpsRunsNoTimerAndHandsOver) {
  for (const Duration jump : {Duration(8760h), Duration(-8760h)}) {
    Cluster cluster;
    const size_t misled = cluster.prepare(1);
    ASSERT_TRUE(cluster.tell(misled, 1, "after 60000 before say early"));
    cluster.machine(misled).clock().step_wall(jump);
    ASSERT_TRUE(cluster.tell(misled, 1, "after 50000 meanwhile say stamped"));
    cluster.simulation.run_for(20s);
    EXPECT_NE(cluster.leader(1), misled);
    EXPECT_EQ(cluster.words(1), Words());

    cluster.machine(misled).clock().step_wall(-jump);
    cluster.simulation.run_for(50s);
    EXPECT_EQ(cluster.leader(1), misled);
    EXPECT_EQ(cluster.words(1), (Words{"stamped", "early"}));
  }
}

TEST(GroupSet, ANodeThatStartsWithAWrongClockRunsNoTimer) {
  Cluster cluster;
  const size_t misled = cluster.prepare(1), dead = (misled + 1) % 3, other = (misled + 2) % 3;
  ASSERT_TRUE(cluster.tell(misled, 1, "after 600000 later say early"));
  for (const size_t node : {dead, misled}) cluster.machine(node).crash(sim::Crash::kill);
  cluster.machine(misled).clock().step_wall(8760h);
  // The other node remembers the time.
  cluster.machine(misled).start();
  cluster.simulation.run_for(20s);
  EXPECT_TRUE(cluster.node(misled).ports.clock.is_trusted());
  EXPECT_EQ(cluster.words(1), Words());

  // No node does. The two serve, by the earlier of their clocks.
  for (const size_t node : {other, misled}) cluster.machine(node).crash(sim::Crash::kill);
  for (const size_t node : {other, misled}) cluster.machine(node).start();
  cluster.simulation.run_for(20s);
  EXPECT_FALSE(cluster.node(misled).ports.clock.is_trusted());
  EXPECT_LT(cluster.node(misled).ports.clock.wall_now().us, cluster.machine(other).clock().wall_now().us + 2'000'000);
  ASSERT_TRUE(cluster.tell(misled, 1, "after 1000 soon say served"));
  cluster.simulation.run_for(5s);
  EXPECT_EQ(cluster.words(1), Words{"served"});
}

TEST(GroupSet, AClockThatWentBackInAPowerCutStampsNothing) {
  for (const bool leads : {true, false}) {
    Cluster cluster;
    const size_t leader = cluster.prepare(1), follower = (leader + 1) % 3, late = (leader + 2) % 3;
    cluster.simulation.run_for(5s);
    for (const size_t node : {leader, follower, late}) cluster.machine(node).crash(sim::Crash::power);
    cluster.machine(leads ? leader : follower).clock().step_wall(-8760h);
    for (const size_t node : {leader, follower}) cluster.machine(node).start();
    cluster.simulation.run_for(20s);
    ASSERT_FALSE(cluster.node(leader).ports.clock.is_trusted());
    ASSERT_TRUE(cluster.tell(leader, 1, "after 60000 later say due"));

    cluster.machine(late).start();
    cluster.simulation.run_for(30s);
    EXPECT_TRUE(cluster.node(leader).ports.clock.is_trusted());
    EXPECT_EQ(cluster.words(1), Words());
    cluster.simulation.run_for(40s);
    EXPECT_EQ(cluster.words(1), Words{"due"});
  }
}

TEST(GroupSet, TheTimeFollowsAMajorityOfClocks) {
  Cluster cluster;
  cluster.prepare(1);
  ASSERT_TRUE(cluster.tell(0, 1, "after 3600000 later say due"));
  for (const size_t node : {0, 1}) cluster.machine(node).clock().step_wall(2h);
  cluster.simulation.run_for(30s);
  EXPECT_EQ(cluster.words(1), Words{"due"});
}

TEST(GroupSet, ALargeCommandPassesEachSlowLinkOnceAndNoNodeIsSuspected) {
  constexpr uint64_t bytes = 8 << 20;
  Cluster cluster;
  const size_t leader = cluster.prepare(1), caller = (leader + 1) % 3;
  const group::Term term = cluster.raft(leader, 1).term();
  sim::NetworkFabric& network = cluster.simulation.network();
  size_t suspicions = 0;
  for (uint32_t from = 0; from < 3; ++from) {
    cluster.node(from).liveness.on_change([&](NodeId, bool) { ++suspicions; });
    for (uint32_t to = 0; to < 3; ++to) network.slow_down(from, to, 2 << 20, 1h);
  }
  const Instant began = cluster.simulation.now();
  ASSERT_TRUE(cluster.tell(caller, 1, "say large " + Bytes(bytes, 'x')));
  EXPECT_LT(cluster.simulation.now() - began, 9s);
  cluster.simulation.run_for(20s);
  for (uint32_t from = 0; from < 3; ++from)
    for (uint32_t to = 0; to < 3; ++to) EXPECT_LT(network.bytes_sent(from, to), bytes * 5 / 4) << from << " " << to;
  EXPECT_EQ(suspicions, 0u);
  EXPECT_EQ(cluster.raft(leader, 1).term(), term);
}

TEST(GroupSet, CreatesEachGroupOnceAtItsFirstUseAndSpreadsThem) {
  Cluster cluster({.machines = 6});
  EXPECT_TRUE(cluster.node(0).cluster.groups().all().empty());
  std::vector<Later<Result<Bytes>>> told;
  for (size_t i = 0; i < 6; ++i) told.push_back(cluster.start_telling(i, 4, "say first"));
  for (const auto& each : told) EXPECT_TRUE(cluster.finish(each));
  EXPECT_EQ(cluster.node(0).cluster.groups().all().size(), 1u);
  EXPECT_EQ(cluster.words(4).size(), 6u);

  for (uint32_t group = 0; group < groups; ++group) ASSERT_TRUE(cluster.tell(0, group, fmt::format("say {}", group)));
  std::map<NodeId, size_t> held;
  for (const auto& [id, group] : cluster.node(0).cluster.groups().all())
    for (const NodeId node : group.replicas) ++held[node];
  for (const auto& [node, count] : held) EXPECT_EQ(count, 3u);
  for (size_t i = 0; i < 6; ++i) {
    EXPECT_EQ(cluster.ask(i, 2, "2").value(), "2");
    EXPECT_EQ(cluster.ask(i, 2, "3").value(), std::nullopt);
  }
  EXPECT_EQ(cluster.verify(), Words());
}

TEST(GroupSet, TheGroupOfANodeWorksWithoutTheOthersAndHandsOverLater) {
  Shape shape;
  shape.set.has_node_groups = true;
  Cluster cluster(shape);
  const uint32_t own = cluster.set(0).group_on(NodeId{2});
  ASSERT_TRUE(cluster.tell(0, 0, fmt::format("pass {} say first", own)));
  EXPECT_EQ(cluster.finish(cluster.start_waiting(2, own, "first")).value(), "first");
  EXPECT_EQ(cluster.node(0).info(own).replicas, std::vector{NodeId{2}});
  cluster.simulation.run_for(1s);
  for (const size_t other : {0, 2}) cluster.machine(other).crash(sim::Crash::kill);
  EXPECT_TRUE(cluster.tell(1, own, "pass 0 say alone"));
  cluster.start_all();
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 0, "alone")).value(), "alone");
}

TEST(GroupSet, ACallerAwaitsTheHandOversToChosenTargets) {
  Shape shape;
  shape.set.has_node_groups = true;
  Cluster cluster(shape);
  const uint32_t target = cluster.set(0).group_on(NodeId{2});
  const auto await = [&](bool is_awaited, Duration limit) {
    const auto chooses = [is_awaited](uint32_t) { return is_awaited; };
    return cluster.start(0, cluster.set(0).await_hand_overs(0, chooses, cluster.in(0, limit)));
  };
  ASSERT_TRUE(cluster.tell(0, target, "say first"));
  cluster.prepare(0);
  cluster.machine(1).crash(sim::Crash::kill);
  ASSERT_TRUE(cluster.tell(0, 0, fmt::format("pass {} say passed", target)));
  EXPECT_TRUE(cluster.finish(await(false, 5s)));
  EXPECT_EQ(cluster.finish(await(true, 5s)).error().code, ErrorCode::timeout);

  const auto awaited = await(true, 60s);
  cluster.machine(1).start();
  ASSERT_TRUE(cluster.finish(awaited));
  EXPECT_EQ(cluster.node(1).journal(target)->words, (Words{"first", "passed"}));
}

TEST(GroupSet, VerifyFindsAReplicaThatDiffers) {
  Cluster cluster;
  cluster.prepare(1);
  group::StoredMap& map = *cluster.node(2).journal(1)->stored_map();
  ASSERT_TRUE(map.write("stray", "value"));
  map.commit(map.applied());
  EXPECT_EQ(cluster.verify().size(), 1u);
}

TEST(GroupSet, IsRefusedWithAnotherNumberOfGroups) {
  Cluster cluster;
  EXPECT_FALSE(cluster.node(0).metadata.snapshot().contains("journals"));
  ASSERT_TRUE(cluster.tell(0, 0, "say first"));
  const Bytes snapshot = cluster.node(0).metadata.snapshot();
  ASSERT_TRUE(cluster.node(0).metadata.restore(snapshot));
  EXPECT_EQ(cluster.tell(0, 0, "say second").value(), "2");
  cluster.shape.set.groups = groups + 1;
  cluster.restart_all();
  cluster.simulation.run_for(3s);
  EXPECT_EQ(cluster.tell(0, 0, "say third").error().code, ErrorCode::unsupported);
  EXPECT_EQ(cluster.ask(0, groups, "third").error().code, ErrorCode::unsupported);
}

TEST(GroupSet, AServiceCanUseEveryKeyAndSeesOnlyItsOwn) {
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, 0, "after 5000 timer say late"));
  for (int kind = 8; kind >= 1; --kind)
    EXPECT_EQ(cluster.tell(0, 0, fmt::format("put ff{:02x}", kind)).value(), std::to_string(9 - kind));
  cluster.restart_all();
  EXPECT_EQ(cluster.finish(cluster.start_waiting(1, 0, "late")).value(), "late");
}

TEST(GroupSet, LogsTheErrorsOfTimersAndHandOversEverMoreRarely) {
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, 0, "after 1 timer nonsense"));
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(cluster.tell(0, 0, "pass 1 nonsense"));
  cluster.simulation.run_for(5s);
  const std::string story = cluster.simulation.story();
  EXPECT_TRUE(story.contains("a timer's command failed in group 0 (1 so far): invalid_argument: no such verb"));
  EXPECT_TRUE(story.contains("a handed-over command failed in group 1 (4 so far)"));
  EXPECT_FALSE(story.contains("(3 so far)"));
}

TEST(GroupSet, ReturnsErrorsAndKeepsItsLimits) {
  Shape shape;
  shape.set.waiting_subjects_max = 3;
  Cluster cluster(shape);
  constexpr size_t most = group_set::message_bytes_max;
  EXPECT_EQ(cluster.tell(0, 0, "nonsense").error().message, "no such verb");
  EXPECT_EQ(cluster.ask(0, 0, "refuse").error().code, ErrorCode::not_found);
  EXPECT_EQ(cluster.tell(0, groups, "say it").error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(cluster.tell(0, 0, "pass 6 say it").error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(cluster.tell(0, 0, Bytes(most + 1, 'x')).error().code, ErrorCode::too_large);
  EXPECT_EQ(cluster.tell(0, 0, fmt::format("big {} it", most + 1)).error().code, ErrorCode::too_large);

  const Bytes largest = "say it " + Bytes(most - 7, 'x');
  const auto first = cluster.start_telling(1, 0, largest);
  EXPECT_EQ(cluster.tell(1, 0, largest).error().code, ErrorCode::overloaded);
  EXPECT_TRUE(cluster.finish(first));

  const auto waiting = cluster.start_waiting(0, 0, "never", 1s);
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 0, "never")).error().code, ErrorCode::overloaded);
  EXPECT_EQ(cluster.finish(waiting).value(), std::nullopt);
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 0, "it")).value(), "it");
}

TEST(GroupSet, CommandsThatWaitTogetherShareEntriesAndKeepTheirOrder) {
  Cluster cluster;
  const size_t leader = cluster.prepare(0);
  const group::LogIndex before = cluster.raft(leader, 0).last_index();
  Words expected;
  std::vector<Later<Result<Bytes>>> told;
  for (size_t i = 0; i < 3 * group_set::entry_commands_max; ++i) {
    expected.push_back(std::to_string(i));
    told.push_back(cluster.start_telling((leader + 1) % 3, 0, "say " + expected.back()));
  }
  for (size_t i = 0; i < told.size(); ++i) ASSERT_EQ(cluster.finish(told[i]).value(), std::to_string(i + 1));
  EXPECT_EQ(cluster.words(0), expected);
  EXPECT_EQ(cluster.raft(leader, 0).last_index(), before + 3);
}

TEST(GroupSet, LargeOutcomesDivideABatch) {
  Cluster cluster;
  std::vector<Later<Result<Bytes>>> told;
  for (int i = 0; i < 5; ++i) told.push_back(cluster.start_telling(0, 0, fmt::format("big {} {}", 600'000 + i, i)));
  for (size_t i = 0; i < 5; ++i) EXPECT_EQ(cluster.finish(told[i]).value().size(), 600'000 + i);
  EXPECT_EQ(cluster.words(0), (Words{"0", "1", "2", "3", "4"}));
}

TEST(GroupSet, ACommandThatIsGivenUpBeforeItIsSentNeverTakesEffect) {
  Cluster cluster;
  (void)cluster.set(0).propose(0, "say destroyed", cluster.in(0));
  const auto late = cluster.start(0, cluster.set(0).propose(0, "say late", cluster.in(0, 0s)));
  EXPECT_TRUE(cluster.tell(0, 0, "say kept"));
  EXPECT_EQ(cluster.finish(late).error().code, ErrorCode::timeout);
  EXPECT_EQ(cluster.words(0), Words{"kept"});
}

/// Runs without a planted bug, and with the one that the test must find.
class GroupSetPlanted : public testing::TestWithParam<bool> {
 protected:
  static std::optional<Defect> plant(Defect defect) { return GetParam() ? std::optional(defect) : std::nullopt; }
};
INSTANTIATE_TEST_SUITE_P(Bug, GroupSetPlanted, testing::Bool());

TEST_P(GroupSetPlanted, ALostAnswerIsRepeatedHoweverManyCommandsCameSince) {
  constexpr size_t others = 2 * group::StoredMachine::outcomes_kept;
  Cluster cluster({.planted = plant(defect::repeat_batch)});
  const auto leader = static_cast<uint32_t>(cluster.prepare(0));
  const uint32_t asker = (leader + 1) % 3;
  cluster.simulation.network().clog(leader, asker, 8s);
  const auto once = cluster.start_telling(asker, 0, "say once");
  cluster.simulation.run_for(50ms);
  for (size_t i = 0; i < others; ++i) cluster.start_telling(leader, 0, "say other");
  EXPECT_EQ(cluster.finish(once).value() != "1", GetParam());
  EXPECT_EQ(cluster.words(0).size() != others + 1, GetParam());
}

TEST_P(GroupSetPlanted, AnExpiredSessionIsAnErrorAndNoSecondExecution) {
  Cluster cluster({.planted = plant(defect::revive_session)});
  const auto leader = static_cast<uint32_t>(cluster.prepare(0));
  const uint32_t asker = (leader + 1) % 3;
  cluster.simulation.network().clog(leader, asker, 8s);
  const auto once = cluster.start_telling(asker, 0, "say once");
  cluster.simulation.run_for(50ms);
  for (uint64_t session = 0; session < group_set::sessions_max; ++session) {
    group_set::Entry entry;
    entry.mutable_batch()->set_session(session);
    entry.mutable_batch()->set_since(cluster.raft(leader, 0).commit_index().value);
    cluster.start(leader, cluster.node(leader).host.propose(cluster.node(0).info(0).id, entry.SerializeAsString()));
  }
  const Result<Bytes> outcome = cluster.finish(once);
  EXPECT_EQ(cluster.words(0).size(), GetParam() ? 2u : 1u);
  if (GetParam()) return;
  EXPECT_TRUE(outcome.error().message.contains("has expired")) << outcome.error().message;
  EXPECT_EQ(cluster.tell(asker, 0, "say next").value(), "2");
  cluster.simulation.run_for(61s);
  EXPECT_EQ(cluster.tell(leader, 0, "say more").value(), "3") << "a session that was evicted while idle goes on";
}

TEST(GroupSet, ALeaderThatFallsSilentCostsOneAttempt) {
  Cluster cluster({.machines = 5});
  const size_t leader = cluster.prepare(0);
  cluster.machine(leader).crash(sim::Crash::power);
  const Instant began = cluster.simulation.now();
  std::vector<Later<Result<Bytes>>> told;
  for (size_t i = 1; i < 5; ++i) told.push_back(cluster.start_telling((leader + i) % 5, 0, "say it"));
  for (const auto& each : told) EXPECT_TRUE(cluster.finish(each));
  EXPECT_LT(cluster.simulation.now() - began, 4s);
}

TEST(GroupSet, AQueryThatMayNotWaitAsksOnce) {
  Cluster cluster;
  const size_t asker = (cluster.prepare(0) + 1) % 3;
  EXPECT_EQ(cluster.finish(cluster.start_waiting(asker, 0, "word", 0s)).value(), std::nullopt);
  EXPECT_TRUE(cluster.tell(asker, 0, "say word"));
  EXPECT_EQ(cluster.finish(cluster.start_waiting(asker, 0, "word", 0s)).value(), "word");
}

TEST(GroupSet, QueriesWaitWithoutPollingWhileTheGroupRests) {
  Cluster cluster;
  const size_t leader = cluster.prepare(0);
  const size_t asker = (leader + 1) % 3;
  constexpr size_t count = 5000;  // more than a connection serves at once
  std::vector<Later<Answer>> waiting;
  for (size_t i = 0; i < count; ++i) waiting.push_back(cluster.start_waiting(asker, 0, std::to_string(i), 30s));
  const Instant began = cluster.simulation.now();
  cluster.simulation.run_for(5s);
  for (int i = 0; i < 20; ++i) {
    cluster.simulation.run_for(500ms);
    ASSERT_TRUE(cluster.raft(leader, 0).quiet());
  }
  const Instant said = cluster.simulation.now();
  cluster.start_telling(leader, 0, "say 7");
  EXPECT_EQ(cluster.finish(waiting[7]).value(), "7");
  EXPECT_LT(cluster.simulation.now() - said, 100ms);
  EXPECT_EQ(cluster.finish(waiting[8]).value(), std::nullopt);
  EXPECT_NEAR((cluster.simulation.now() - began) / 1ms, 30'000, 50);
  EXPECT_EQ(cluster.node(leader).journal(0)->questions, count + 1);
}

TEST(GroupSet, NoChangeIsMissedWhenItRacesWithTheQuery) {
  Cluster cluster;
  cluster.prepare(0);
  for (size_t i = 0; i < 200; ++i) {
    const std::string word = std::to_string(i);
    cluster.start_telling(i / 3 % 3, 0, "say " + word);
    cluster.simulation.run_for(i * 20us);
    ASSERT_EQ(cluster.finish(cluster.start_waiting(i % 3, 0, word, 1s)).value(), word);
  }
}

TEST_P(GroupSetPlanted, AQueryIsWokenAlthoughTheLeaderHasForgottenTheChange) {
  Cluster cluster({.planted = plant(defect::miss_changes)});
  cluster.prepare(0);
  const auto waiting = cluster.start_waiting(1, 0, "word", 5s);
  cluster.simulation.run_for(1s);
  ASSERT_TRUE(cluster.tell(0, 0, "noisy word"));
  EXPECT_EQ(cluster.finish(waiting).value() != "word", GetParam());
}

TEST(GroupSet, QueriesAndTimersSurviveTheLossOfAnIdleLeader) {
  for (const sim::Crash crash : {sim::Crash::kill, sim::Crash::power}) {
    Cluster cluster({.machines = 5});
    const size_t leader = cluster.prepare(0);
    ASSERT_TRUE(cluster.tell(0, 0, "after 10000 timer say rung"));
    std::vector<Later<Answer>> waiting;
    for (size_t i = 1; i < 5; ++i) waiting.push_back(cluster.start_waiting((leader + i) % 5, 0, "rung", 20s));
    cluster.simulation.run_for(9900ms);
    EXPECT_TRUE(cluster.raft(leader, 0).quiet());
    cluster.machine(leader).crash(crash);
    for (const auto& each : waiting) EXPECT_EQ(cluster.finish(each).value(), "rung");
    EXPECT_EQ(cluster.words(0), Words{"rung"});
  }
}

TEST(GroupSet, QueriesSessionsAndTimersSurviveAMove) {
  Cluster cluster({.machines = 4});
  const size_t leaves = cluster.prepare(0);
  size_t asker = 0;
  while (cluster.set(asker).machine(0)) ++asker;
  for (int i = 0; i < 60; ++i) ASSERT_TRUE(cluster.tell(asker, 0, "cancel " + Bytes(500, 'x')));
  ASSERT_TRUE(cluster.tell(asker, 0, "after 20000 timer pass 1 pass 0 say rung"));
  const auto waiting = cluster.start_waiting(asker, 0, "rung");
  const Bytes removal = remove_node_command(cluster.node(leaves).id);
  MetadataService& metadata = cluster.node(asker).metadata;
  ASSERT_TRUE(
      cluster.finish(cluster.start(asker, metadata.propose(ClusterState::section_name, removal, cluster.in(asker)))));
  Words expected;
  for (; cluster.node(asker).info(0).moving(); cluster.simulation.run_for(5ms)) {
    expected.push_back(std::to_string(expected.size() + 1));
    ASSERT_EQ(cluster.tell(asker, 0, "say " + expected.back()).value(), expected.back());
  }
  EXPECT_FALSE(*waiting);
  EXPECT_EQ(cluster.finish(waiting).value(), "rung");
  expected.emplace_back("rung");
  EXPECT_EQ(cluster.words(0), expected);
  EXPECT_TRUE(cluster.set(asker).machine(0));
  EXPECT_FALSE(cluster.set(leaves).machine(0));
  EXPECT_EQ(cluster.verify(), Words());
}

TEST(GroupSet, TimersRunOnceInTheirOrderAndOnTime) {
  Cluster cluster;
  const size_t leader = cluster.prepare(0);
  const Instant began = cluster.simulation.now();
  for (const char* command :
       {"after 25000 a say last", "after 100 b say replaced", "after 2000 b say second", "after 1000 c say first",
        "after 1500 d say cancelled", "after 1500 c2 cancel d", "after 500 e needs second say retried"})
    cluster.start_telling(0, 0, command);
  EXPECT_EQ(cluster.finish(cluster.start_waiting(1, 0, "first")).value(), "first");
  EXPECT_NEAR((cluster.simulation.now() - began) / 1ms, 1025, 25);
  cluster.simulation.run_for(5s);
  const group::LogIndex idle = cluster.raft(leader, 0).last_index();
  EXPECT_EQ(cluster.finish(cluster.start_waiting(1, 0, "last")).value(), "last");
  EXPECT_NEAR((cluster.simulation.now() - began) / 1ms, 25'025, 25);
  EXPECT_EQ(cluster.words(0), (Words{"first", "second", "retried", "last"}));
  cluster.simulation.run_for(30s);
  EXPECT_EQ(cluster.raft(leader, 0).last_index(), idle + 1);
  EXPECT_TRUE(cluster.raft(leader, 0).quiet());
}

TEST_P(GroupSetPlanted, TimersSurviveAPowerLossOfAllNodes) {
  Cluster cluster({.planted = plant(defect::forget_timers)});
  constexpr size_t count = 2 * group_set::entry_commands_max + 1;
  for (size_t i = 0; i < count; ++i) cluster.start_telling(0, 0, fmt::format("after 9000 {} say rung", i));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(cluster.tell(0, 0, "cancel " + Bytes(500, 'x')));  // for a snapshot
  cluster.simulation.run_for(2s);
  cluster.restart_all();
  cluster.simulation.run_for(15s);
  EXPECT_EQ(cluster.words(0).size(), GetParam() ? 0 : count);
}

TEST(GroupSet, ATargetWithoutALeaderHoldsUpNoOtherAndGetsItsCommandsLater) {
  Cluster cluster({.machines = 7});
  cluster.prepare(0);
  cluster.prepare(1);
  const std::vector<NodeId> down = cluster.node(0).info(1).replicas;
  for (const NodeId node : down) cluster.machine(node.value - 1).crash(sim::Crash::kill);
  for (const char* command : {"pass 1 say a", "pass 1 say b", "pass 0 say own"})
    ASSERT_TRUE(cluster.tell(0, 0, command));
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 0, "own", 1s)).value(), "own");
  cluster.simulation.run_for(20s);
  cluster.start_all();
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 1, "b")).value(), "b");
  EXPECT_EQ(cluster.words(1), (Words{"a", "b"}));
}

TEST(GroupSet, AFullOutboxRefusesClientsAndPostponesTimersButTakesWhatWasHandedOver) {
  Cluster cluster({.machines = 7});
  cluster.prepare(0);
  cluster.prepare(1);
  const std::vector<NodeId> down = cluster.node(0).info(1).replicas;
  for (const NodeId node : down) cluster.machine(node.value - 1).crash(sim::Crash::kill);
  ASSERT_TRUE(cluster.tell(0, 0, "pass 1 say first " + Bytes(group_set::entry_bytes_wanted, 'x')));
  const Bytes padding(group_set::lane_bytes_max / 5, 'x');
  for (int i = 0; i < 4; ++i) ASSERT_TRUE(cluster.tell(0, 0, "pass 1 say fits " + padding));
  EXPECT_EQ(cluster.tell(0, 0, "pass 1 say refused " + padding).error().code, ErrorCode::overloaded);
  ASSERT_TRUE(cluster.tell(0, 0, "pass 0 pass 1 say forwarded " + padding));
  ASSERT_TRUE(cluster.tell(0, 0, "after 2000 timer pass 1 say postponed"));
  cluster.simulation.run_for(4s);
  cluster.start_all();
  EXPECT_EQ(cluster.finish(cluster.start_waiting(0, 1, "postponed")).value(), "postponed");
  EXPECT_EQ(cluster.words(1), (Words{"first", "fits", "fits", "fits", "fits", "forwarded", "postponed"}));
}

TEST(GroupSet, TasksCanBeDestroyedAtEveryPoint) {
  Shape shape;
  shape.set.pending_bytes_max = 2 * group_set::weight_of("say 00");
  shape.set.waiting_subjects_max = 1;
  for_each_cancel_point([&](size_t point) {
    Cluster cluster(shape);
    const auto use = [](GroupSet& set, Instant deadline) -> Task<Status> {
      CO_TRY_STATUS(co_await set.query(1, "first", deadline));
      CO_TRY_STATUS(co_await set.propose(1, "say 00", deadline));
      CO_TRY_STATUS(co_await set.wait(1, "rung", {"rung"}, deadline));
      co_return Status{};
    };
    cluster.start_telling(1, 0, "after 500 timer pass 1 say rung");
    const bool cancelled = cluster.finish(cluster.start(0, cancel_at(point, use(cluster.set(0), cluster.in(0)))));
    EXPECT_TRUE(cluster.tell(0, 1, "say 01"));
    EXPECT_EQ(cluster.finish(cluster.start(0, cluster.set(0).wait(1, "rung", {"rung"}, cluster.in(0)))).value(),
              "rung");
    EXPECT_LE(std::ranges::count(cluster.words(1), "00"), 1);
    const auto one = cluster.start_telling(0, 1, "say 02");
    EXPECT_TRUE(cluster.tell(0, 1, "say 03")) << "all memory was given back";
    EXPECT_TRUE(cluster.finish(one));
    return cancelled;
  });
}

/// Each process of a node sends numbered words through group 0 or 1, which hands them over to group 2.
class Storm {
 public:
  explicit Storm(Shape shape) : cluster_(std::move(shape)) {}

  /// What went wrong; nothing if all is well.
  std::string run() {
    for (int round = 0; round < 25; ++round) {
      for (size_t i = 0; i < cluster_.shape.machines; ++i) keep_writing(i);
      cluster_.simulation.run_for(random_.between(50, 900) * 1ms);
      strike();
    }
    writing_ = false;
    cluster_.start_all();
    cluster_.simulation.run_for(20s);
    cluster_.restart_all();
    for (uint32_t source = 0; source < 2; ++source) {
      const std::string last = fmt::format("end{}", source);
      if (!cluster_.tell(0, source, "pass 2 say " + last)) return "the last command failed";
      if (cluster_.finish(cluster_.start_waiting(1, 2, last)) != last) return "lost: " + last;
    }
    const Words differences = cluster_.verify();
    return differences.empty() ? compare(cluster_.words(2)) : differences.front();
  }

 private:
  void keep_writing(size_t at) {
    if (!cluster_.runs(at) || !processes_.emplace(at, cluster_.machine(at).incarnation()).second) return;
    for (uint32_t source = 0; source < 2; ++source) cluster_.machine(at).spawn(write(at, source, writers_++));
  }
  Task<void> write(size_t at, uint32_t source, size_t writer) {
    for (size_t number = 0; writing_; co_await sleep_for(30ms)) {
      std::vector<std::pair<std::string, Task<Result<Bytes>>>> sent;
      for (int i = 0; i < 3; ++i) {
        const std::string word = fmt::format("{}-{:06}", writer, ++number);
        const Instant deadline = cluster_.in(at, random_.between(1, 5000) * 1ms);
        sent.emplace_back(word, cluster_.set(at).propose(source, "pass 2 say " + word, deadline));
      }
      for (auto& [word, outcome] : sent)
        if (co_await std::move(outcome)) acknowledged_.insert(word);
    }
  }
  void strike() {
    const size_t machines = cluster_.shape.machines;
    const auto victim = static_cast<uint32_t>(random_.below(machines));
    const auto other = static_cast<uint32_t>((victim + 1 + random_.below(machines - 1)) % machines);
    const uint64_t kind = random_.below(4);
    for (size_t i = 0; i < machines; ++i)
      if (!cluster_.machine(i).running() && random_.chance(0.7)) cluster_.machine(i).start();
    if (kind == 0) return cluster_.simulation.network().clog(victim, other, random_.between(1, 5) * 1s);
    if (!cluster_.runs(victim)) return;
    if (kind == 1) return cluster_.machine(victim).freeze(random_.between(1, 4) * 1s);
    cluster_.machine(victim).crash(kind == 2 ? sim::Crash::kill : sim::Crash::power);
  }
  std::string compare(const Words& arrived) {
    if (acknowledged_.size() < 100) return "too few commands were acknowledged";
    std::map<std::string, std::string> latest;  // by writer
    for (const std::string& word : arrived) {
      std::string& before = latest[word.substr(0, word.find('-'))];
      if (word <= before) return fmt::format("repeated or out of order: {} after {}", word, before);
      before = word;
      acknowledged_.erase(word);
    }
    return acknowledged_.empty() ? "" : "lost: " + *acknowledged_.begin();
  }

  std::set<std::pair<size_t, uint64_t>> processes_;  // that have writers
  std::set<std::string> acknowledged_;
  size_t writers_ = 0;
  bool writing_ = true;
  Cluster cluster_;
  Random& random_ = cluster_.simulation.random();
};

TEST(GroupSet, CommandsAndHandOversApplyOnceAndInOrderUnderFaults) {
  for (uint64_t seed = 1; seed <= 4; ++seed)
    EXPECT_EQ(Storm({.seed = seed, .machines = seed % 2 == 0 ? 3u : 5u}).run(), "") << "seed " << seed;
}

TEST(GroupSet, FaultsShowPlantedBugs) {
  const std::pair<Defect, std::string_view> bugs[] = {
      {defect::repeat_batch, "repeated"}, {defect::repeat_hand_over, "repeated"}, {defect::drop_hand_over, "lost"}};
  for (const auto& [defect, symptom] : bugs) {
    std::string found;
    for (uint64_t seed = 1; seed <= 20 && found.empty(); ++seed)
      found = Storm({.seed = seed, .machines = 5, .planted = defect}).run();
    EXPECT_TRUE(found.starts_with(symptom)) << defect.name << ": " << found;
  }
}

}  // namespace group_set_test
}  // namespace asterism
