// Groups whose state is on disk, asked from every node, over real RPC, write-ahead log and simulated machines.
#include "front/groups/service_group.h"

#include <gtest/gtest.h>

#include "engine/cluster/test_member.h"
#include "engine/group/stored_map_key.h"
#include "engine/runtime/io.h"
#include "engine/runtime/sim/machine.h"
#include "engine/runtime/sim/sim_network.h"

namespace asterism {
namespace service_group_test {

constexpr size_t machines = 3;

/// Keeps every text that it was told under its place in the order, and says how many there are. The first key of its
/// map changes with each.
struct Texts final : group::StoredMachine {
  static constexpr uint64_t end = uint64_t{1} << 32;
  static constexpr BytesView latest_key{"\0", 1};
  uint64_t count = 0;

  using StoredMachine::StoredMachine;
  static Bytes key(uint64_t number) {
    Bytes bytes;
    ByteWriter(bytes).u64_be(number);
    return bytes;
  }
  Result<Bytes> take(const group::Entry&, BytesView text) override {
    if (text == "refuse") return fail(ErrorCode::invalid_argument, "as you wish");
    TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{key(count), Bytes(text)}, {Bytes(latest_key), key(count)}}));
    return std::to_string(++count);
  }
  Status load() override {
    count = 0;
    return map_.scan(key(0), key(end), [&](BytesView, BytesView) { return ++count > 0; });
  }
  std::vector<std::string> all() const {
    std::vector<std::string> texts;
    EXPECT_TRUE(map_.scan(key(0), key(end), [&](BytesView, BytesView value) {
      texts.emplace_back(value.substr(0, value.find('|')));
      return true;
    }));
    return texts;
  }
};

struct Node final : TestMember {
  std::optional<ServiceGroup> group;

  static MemberSetup small() {
    MemberSetup chosen;
    chosen.raft.snapshot_after_bytes = 20'000;
    chosen.raft.snapshot_chunk_bytes = 5000;
    chosen.state.memtable_bytes = chosen.wal.segment_bytes = 64 << 10;
    return chosen;
  }
  explicit Node(sim::Machine& m) : TestMember(m, {}, small()) { boot(run()); }
  ~Node() override { halt(); }
  Task<Status> run() {
    CO_TRY_STATUS(co_await open());
    group.emplace(
        *this, ServiceGroup::Options{.section = "texts", .scope = "text/", .folder = "texts"},
        [](StateStore& store, ShardId made) { return std::make_shared<Texts>(store, made); },
        [this](Bytes) -> Task<Result<Bytes>> { co_return std::to_string(texts()->count); });
    co_return co_await start_and_join();
  }
  std::shared_ptr<Texts> texts() const { return group->machine<Texts>(); }
};

struct Cluster {
  sim::Simulation simulation;

  explicit Cluster(uint64_t seed = 1) : simulation(seed) {
    for (size_t i = 0; i < machines; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
    for (size_t i = 0; i < machines; ++i) machine(i).start();
    EXPECT_TRUE(simulation.run_until([&] { return runs(0) && runs(1) && runs(2); }, 60s));
  }
  sim::Machine& machine(size_t i) { return simulation.machine(i); }
  bool runs(size_t i) { return machine(i).running() && machine(i).process() != nullptr && node(i).ready; }
  Node& node(size_t i) { return static_cast<Node&>(*machine(i).process()); }

  /// All run and have applied the same.
  bool settle() {
    return simulation.run_until(
        [&] {
          for (size_t i = 0; i < machines; ++i)
            if (!runs(i) || !node(i).texts() || !node(i).host.leader(node(i).group->id()) ||
                node(i).texts()->stored_map()->applied() != node(0).texts()->stored_map()->applied())
              return false;
          return true;
        },
        60s);
  }
  Result<Bytes> run(size_t at, Task<Result<Bytes>> task) {
    std::optional<Result<Bytes>> outcome;
    machine(at).spawn([](Task<Result<Bytes>> inner, std::optional<Result<Bytes>>& out) -> Task<void> {
      out = co_await std::move(inner);
    }(std::move(task), outcome));
    EXPECT_TRUE(simulation.run_until([&] { return outcome.has_value(); }, 120s));
    return std::move(*outcome);
  }
  Instant soon(size_t at) { return machine(at).executor().now() + 30s; }
  Result<Bytes> tell(size_t at, const std::string& text) { return run(at, node(at).group->propose(text, soon(at))); }
  std::vector<std::string> verify() {
    std::vector<std::string> found;
    const auto compare = [](Node& on, Instant deadline, std::vector<std::string>& out) -> Task<Result<Bytes>> {
      out = co_await on.group->verify(deadline);
      co_return Bytes();
    };
    EXPECT_TRUE(run(1, compare(node(1), soon(1), found)));
    return found;
  }
  Result<Bytes> ask(size_t at) { return run(at, node(at).group->query("", soon(at))); }
};

TEST(ServiceGroup, IsCreatedOnceAtItsFirstUse) {
  Cluster cluster;
  EXPECT_TRUE(cluster.node(0).cluster.groups().all().empty());
  size_t done = 0;
  for (size_t i = 0; i < machines; ++i)
    cluster.machine(i).spawn([](Node& node, Instant deadline, size_t& count) -> Task<void> {
      if (co_await node.group->propose("first", deadline)) ++count;
    }(cluster.node(i), cluster.soon(i), done));
  ASSERT_TRUE(cluster.simulation.run_until([&] { return done == machines; }, 60s));
  EXPECT_EQ(cluster.ask(0).value(), "3");
  EXPECT_EQ(cluster.node(0).cluster.groups().all().size(), 1u);
}

TEST(ServiceGroup, ItsFirstUseOutlastsTheLeaderOfTheMetadata) {
  Cluster cluster;
  cluster.simulation.run_for(5s);
  const uint32_t leader = cluster.node(0).metadata.leader().value - 1;
  for (uint32_t other = 0; other < machines; ++other)
    if (other != leader) cluster.simulation.network().clog(leader, other, 8s);
  const Result<Bytes> outcome = cluster.tell(leader, "first");
  ASSERT_TRUE(outcome) << outcome.error().message;
  EXPECT_EQ(cluster.ask(leader).value(), "1");
  EXPECT_EQ(cluster.node(leader).cluster.groups().all().size(), 1u);
}

/// Gives the map the texts "0", "1" and so on, 1,000 at a time. With `breaks`, an error follows them.
Task<Result<Bytes>> replace_texts(Node& node, uint64_t count, bool breaks) {
  uint64_t given = 0;
  CO_TRY_STATUS(co_await node.group->replace_map([&]() -> Task<Result<ServiceGroup::Pairs>> {
    if (given == count && breaks) co_return fail(ErrorCode::closed, "the command has gone");
    ServiceGroup::Pairs pairs;
    for (; given < count && pairs.size() < 1000; ++given) pairs.emplace_back(Texts::key(given), std::to_string(given));
    co_return pairs;
  }));
  co_return Bytes();
}

TEST(ServiceGroup, AMapIsReplacedOnAllReplicas) {
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, "first"));
  // More keys than one command clears.
  ASSERT_TRUE(cluster.run(1, replace_texts(cluster.node(1), 12'000, false)));
  EXPECT_EQ(cluster.ask(2).value(), "12000");
  ASSERT_TRUE(cluster.run(1, replace_texts(cluster.node(1), 2, false)));
  EXPECT_EQ(cluster.tell(0, "next").value(), "3");
  ASSERT_TRUE(cluster.settle());
  for (size_t i = 0; i < machines; ++i)
    EXPECT_EQ(cluster.node(i).texts()->all(), (std::vector<std::string>{"0", "1", "next"}));
}

TEST(ServiceGroup, AHalfReplacedMapIsNotServedUntilItIsReplacedAgain) {
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, "first"));
  ASSERT_FALSE(cluster.run(1, replace_texts(cluster.node(1), 5000, true)));
  for (size_t i = 0; i < machines; ++i) cluster.machine(i).crash(sim::Crash::power);
  for (size_t i = 0; i < machines; ++i) cluster.machine(i).start();
  ASSERT_TRUE(cluster.settle());
  for (const Result<Bytes>& refused : {cluster.ask(0), cluster.tell(2, "lost")}) {
    ASSERT_FALSE(refused);
    EXPECT_NE(refused.error().message.find("--replace"), std::string::npos);
  }
  ASSERT_TRUE(cluster.run(2, replace_texts(cluster.node(2), 1, false)));
  EXPECT_EQ(cluster.tell(0, "next").value(), "2");
}

TEST(ServiceGroup, ACommandIsNotRetriedOnceItsOutcomeIsForgotten) {
  constexpr size_t writers = 200, each = group::StoredMachine::outcomes_kept / writers + 1;
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, "first"));
  ASSERT_TRUE(cluster.settle());
  cluster.simulation.run_for(2s);
  const uint32_t leader = cluster.node(0).host.leader(cluster.node(0).group->id()).value - 1;
  const uint32_t asker = (leader + 1) % machines;
  cluster.simulation.network().clog(leader, asker, 8s);
  for (size_t i = 0; i < writers; ++i)
    cluster.machine(leader).spawn([](Node& node, Instant deadline) -> Task<void> {
      co_await sleep_for(50ms);
      for (size_t k = 0; k < each; ++k) EXPECT_TRUE(co_await node.group->propose("other", deadline));
    }(cluster.node(leader), cluster.soon(leader)));

  const Result<Bytes> outcome = cluster.tell(asker, "once");
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(std::ranges::count(cluster.node(leader).texts()->all(), "once"), 1);
  ASSERT_FALSE(outcome);
  EXPECT_TRUE(outcome.error().message.contains("outcome of the command is unknown")) << outcome.error().message;
  EXPECT_TRUE(cluster.tell(asker, "next"));
}

TEST(ServiceGroup, ItsSectionKeepsTheReleasedFormat) {
  Cluster cluster;
  ASSERT_TRUE(cluster.tell(0, "x"));
  ServiceGroup& group = *cluster.node(0).group;
  EXPECT_EQ(cluster.node(0).cluster.groups().find(group.id())->replicas.size(), 3u);
  EXPECT_EQ(group.apply(99, "?").error().code, ErrorCode::unsupported);
  ASSERT_TRUE(group.restore("\1\7"));
  EXPECT_EQ(group.id(), ShardId{7});
  EXPECT_EQ(group.snapshot(), "\1\7");
  ASSERT_TRUE(group.restore("")) << "a snapshot from before the service existed";
  EXPECT_FALSE(group.id());
  EXPECT_FALSE(group.restore("x"));
}

TEST(ServiceGroup, ReachesTheLeaderFromEveryNode) {
  Cluster cluster;
  for (size_t i = 0; i < 6; ++i) EXPECT_EQ(cluster.tell(i % 3, fmt::format("t{}", i)).value(), std::to_string(i + 1));
  for (size_t i = 0; i < machines; ++i) EXPECT_EQ(cluster.ask(i).value(), "6");
  EXPECT_EQ(cluster.tell(1, "refuse").error().message, "as you wish");
  EXPECT_EQ(cluster.run(0, cluster.node(0).group_client().ask(ShardId{999}, "", cluster.soon(0))).error().code,
            ErrorCode::not_found);
}

TEST(ServiceGroup, ACommandTakesEffectOnce) {
  Cluster cluster;
  const group::CommandId id{1, 2};
  Node& node = cluster.node(0);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(cluster.run(0, node.group->propose("once", cluster.soon(0), id)).value(), "1");
  EXPECT_EQ(cluster.tell(2, "once").value(), "2");
}

TEST(ServiceGroup, WhatWasAcknowledgedIsThereOnceThroughPowerLossesOfAll) {
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    Cluster cluster(seed);
    std::vector<std::string> told;
    for (int round = 0; round < 4; ++round) {
      for (int i = 0; i < 60; ++i) {
        told.push_back(fmt::format("{}-{}", round, i));
        ASSERT_TRUE(cluster.tell(i % 3, told.back() + "|" + std::string(500, 'x')));
      }
      for (size_t i = 0; i < machines; ++i) cluster.machine(i).crash(round % 2 ? sim::Crash::kill : sim::Crash::power);
      for (size_t i = 0; i < machines; ++i) cluster.machine(i).start();
      ASSERT_TRUE(cluster.settle());
    }
    EXPECT_EQ(cluster.ask(0).value(), std::to_string(told.size()));  // the leader has applied everything
    ASSERT_TRUE(cluster.settle());
    for (size_t i = 0; i < machines; ++i) EXPECT_EQ(cluster.node(i).texts()->all(), told) << "seed " << seed;
  }
}

TEST(ServiceGroup, AMemberThatIsFarBehindGetsACopy) {
  Cluster cluster;
  cluster.machine(2).crash(sim::Crash::power);
  std::vector<std::string> told;
  for (int i = 0; i < 400; ++i) {
    told.push_back(std::to_string(i));
    ASSERT_TRUE(cluster.tell(i % 2, told.back() + "|" + std::string(500, 'x')));
  }
  cluster.machine(2).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(2).texts()->all(), told);
  EXPECT_EQ(cluster.node(2).texts()->count, 400u);
  cluster.machine(2).crash(sim::Crash::power);
  cluster.machine(2).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.tell(2, "more").value(), "401");
  told.emplace_back("more");
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(2).texts()->all(), told);
}

TEST(ServiceGroup, ACopyIsOfOneStateAlthoughItsFirstPieceIsSentAgain) {
  for (const Duration cut : {550ms, 700ms, 1100ms, 1600ms, 8000ms}) {
    Cluster cluster;
    const std::string text(500, 'x');
    cluster.machine(2).crash(sim::Crash::power);
    for (int i = 0; i < 100; ++i) ASSERT_TRUE(cluster.tell(0, text));
    cluster.machine(2).start();
    const Bytes first = group::stored_key(cluster.node(0).group->id(), 1, group::entry_kind, Texts::latest_key);
    ASSERT_TRUE(cluster.simulation.run_until(
        [&] { return cluster.runs(2) && cluster.node(2).state().map().get(first)->has_value(); }, 60s));
    for (const uint32_t to : {0, 1}) cluster.simulation.network().block(2, to);
    ASSERT_TRUE(cluster.tell(0, text));
    cluster.simulation.run_for(cut);
    ASSERT_TRUE(cluster.tell(0, text));
    for (const uint32_t to : {0, 1}) cluster.simulation.network().unblock(2, to);
    cluster.simulation.run_for(5s);  // connections are made again
    ASSERT_TRUE(cluster.settle());
    EXPECT_EQ(cluster.verify(), std::vector<std::string>()) << cut / 1ms;
  }
}

TEST(GroupVerifier, ComparesAllReplicas) {
  Cluster cluster;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(cluster.tell(0, std::to_string(i)));
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.verify(), std::vector<std::string>());
  KeyValueStore::Batch batch;
  Bytes key;
  ByteWriter out(key);
  out.u32_be(static_cast<uint32_t>(cluster.node(2).group->id().value));
  out.u32_be(0);
  out.raw("m" + Texts::key(3));
  batch.put(key, "something else");
  cluster.node(2).state().apply(batch);
  ASSERT_EQ(cluster.verify().size(), 1u);
  EXPECT_NE(cluster.verify()[0].find("differs from that on"), std::string::npos) << cluster.verify()[0];
}

/// Its state store is deleted, or damaged so that it does not open.
class LostStore : public testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(ServiceGroup, LostStore, testing::Bool());

TEST_P(LostStore, TheMemberGetsACopy) {
  Cluster cluster;
  std::vector<std::string> told;
  for (int i = 0; i < 100; ++i) {
    told.push_back(std::to_string(i));
    ASSERT_TRUE(cluster.tell(0, told.back() + "|" + std::string(500, 'x')));
  }
  cluster.simulation.run_for(5s);
  cluster.machine(1).crash(sim::Crash::kill);
  bool removed = false;
  cluster.machine(1).set_process({});
  cluster.machine(1).start();
  cluster.machine(1).spawn([](Disk& disk, bool& done) -> Task<void> {
    if (GetParam()) {
      EXPECT_TRUE(co_await KeyValueStore::remove_folder(disk, "state"));
    } else {
      const auto file = co_await open(disk, "state/CURRENT", OpenMode::append);
      EXPECT_TRUE(co_await append(**file, Bytes("damage")));
    }
    done = true;
  }(cluster.machine(1).disk(), removed));
  ASSERT_TRUE(cluster.simulation.run_until([&] { return removed; }, 10s));
  cluster.machine(1).crash(sim::Crash::kill);
  cluster.machine(1).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
  cluster.machine(1).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(1).texts()->all(), told);
}

}  // namespace service_group_test
}  // namespace asterism
