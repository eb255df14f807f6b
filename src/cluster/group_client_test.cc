// Groups whose state is on disk, asked from every node, over real RPC, write-ahead log and simulated machines.
#include "cluster/group_client.h"

#include <gtest/gtest.h>

#include "cluster/group_verifier.h"
#include "cluster/rpc_methods.h"
#include "runtime/io.h"
#include "runtime/sim/machine.h"

namespace asterism {
namespace group_client_test {

constexpr size_t machines = 3;

/// Keeps every text that it was told under its place in the order, and says how many there are.
struct Texts final : raft::StoredMachine {
  static constexpr uint64_t end = uint64_t{1} << 32;
  uint64_t count = 0;

  using StoredMachine::StoredMachine;
  static Bytes key(uint64_t number) {
    Bytes bytes;
    ByteWriter(bytes).u64_be(number);
    return bytes;
  }
  Result<Bytes> take(const raft::Entry&, BytesView text) override {
    if (text == "refuse") return fail(ErrorCode::invalid_argument, "as you wish");
    TRY_STATUS(map_.apply(std::vector<OrderedMap::Change>{{key(count), Bytes(text)}}));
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

struct Node final : sim::Process {
  NodeId id;
  Rpc rpc;
  ClusterState cluster;
  raft::Host host;
  std::unique_ptr<StateStore> state;
  std::unique_ptr<WriteAheadLog> wal;
  std::unique_ptr<Texts> texts;
  std::unique_ptr<GroupClient> client;
  std::unique_ptr<GroupVerifier> verifier;
  ShardId group;
  bool ready = false;
  TaskGroup tasks;

  explicit Node(sim::Machine& m)
      : id{m.index() + 1},
        rpc({.self = id, .cluster = {}}, m.executor(), m.network(), m.random(), m.log("rpc")),
        host(
            {.self = id, .snapshot_after_bytes = 20'000, .snapshot_chunk_bytes = 5000, .defects = {}}, m.executor(),
            m.clock(), m.random(), [this](NodeId to, Bytes batch) { rpc.send(to, rpc_method::raft, std::move(batch)); },
            m.log("raft")),
        tasks(m.executor()) {
    rpc.handle(rpc_method::raft, [this](RpcRequest request) -> Task<Result<Bytes>> {
      if (ready) host.receive(request.from, request.payload);
      co_return Bytes{};
    });
    std::vector<NodeInfo> members(machines);
    for (uint32_t i = 0; i < machines; ++i) members[i].id = NodeId{i + 1};
    EXPECT_TRUE(cluster.apply(1, ClusterState::bootstrap_command(members, 1)));
    group = cluster.create_groups("text/", 0, 1, machines, 2).front();
    tasks.spawn(run(m));
  }
  Task<void> run(sim::Machine& m) {
    const Status opened = co_await open(m);
    EXPECT_TRUE(opened) << opened.error().to_string();
  }
  Task<Status> open(sim::Machine& m) {
    KeyValueStore::Options store;
    store.path = "state";
    store.memtable_bytes = 64 << 10;
    store.background_compaction = false;
    CO_TRY(state, co_await StateStore::open(m.disk(), m.executor(), store));
    client = std::make_unique<GroupClient>(id, m.executor(), m.random(), rpc, cluster, host, *state);
    verifier = std::make_unique<GroupVerifier>(m.executor(), m.disk(), rpc, cluster, host, *state);
    client->answer("text", [this](ShardId, Bytes) -> Task<Result<Bytes>> { co_return std::to_string(texts->count); });
    WriteAheadLog::Options log;
    log.new_log_id = m.random().next();
    log.segment_bytes = 64 << 10;
    CO_TRY(wal, co_await WriteAheadLog::open(m.disk(), m.executor(), log,
                                             [this](const Record& record) { return host.replay(record); }));
    host.start(*wal);
    texts = std::make_unique<Texts>(*state, group);
    raft::Configuration first;
    for (uint32_t i = 1; i <= machines; ++i) first.voters.push_back(NodeId{i});
    CO_TRY_STATUS(host.add_group(group, first, *texts));
    CO_TRY_STATUS(rpc.listen(m.address(7000)));
    for (uint32_t i = 0; i < machines; ++i)
      if (i + 1 != id.value) rpc.set_peer(NodeId{i + 1}, m.simulation().machine(i).address(7000));
    ready = true;
    co_return Status{};
  }
};

struct Cluster {
  sim::Simulation simulation;

  explicit Cluster(uint64_t seed = 1) : simulation(seed) {
    for (size_t i = 0; i < machines; ++i)
      simulation.add_machine({}).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
    for (size_t i = 0; i < machines; ++i) machine(i).start();
    EXPECT_TRUE(settle());
  }
  sim::Machine& machine(size_t i) { return simulation.machine(i); }
  bool runs(size_t i) { return machine(i).running() && machine(i).process() != nullptr && node(i).ready; }
  Node& node(size_t i) { return static_cast<Node&>(*machine(i).process()); }

  /// All run and have applied the same.
  bool settle() {
    return simulation.run_until(
        [&] {
          for (size_t i = 0; i < machines; ++i)
            if (!runs(i) || !node(i).host.leader(node(i).group) ||
                node(i).texts->stored_map()->applied() != node(0).texts->stored_map()->applied())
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
  Result<Bytes> tell(size_t at, const std::string& text) {
    return run(at, node(at).client->propose(node(at).group, text, soon(at)));
  }
  Result<Bytes> ask(size_t at) { return run(at, node(at).client->ask(node(at).group, "", soon(at))); }
};

TEST(GroupClient, ReachesTheLeaderFromEveryNode) {
  Cluster cluster;
  for (size_t i = 0; i < 6; ++i) EXPECT_EQ(cluster.tell(i % 3, fmt::format("t{}", i)).value(), std::to_string(i + 1));
  for (size_t i = 0; i < machines; ++i) EXPECT_EQ(cluster.ask(i).value(), "6");
  EXPECT_EQ(cluster.tell(1, "refuse").error().message, "as you wish");
  EXPECT_EQ(cluster.run(0, cluster.node(0).client->ask(ShardId{999}, "", cluster.soon(0))).error().code,
            ErrorCode::not_found);
}

TEST(GroupClient, ACommandTakesEffectOnce) {
  Cluster cluster;
  const raft::CommandId id{1, 2};
  Node& node = cluster.node(0);
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(cluster.run(0, node.client->propose(node.group, id, "once", cluster.soon(0))).value(), "1");
  EXPECT_EQ(cluster.tell(2, "once").value(), "2");
}

TEST(GroupClient, WhatWasAcknowledgedIsThereOnceThroughPowerLossesOfAll) {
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
    for (size_t i = 0; i < machines; ++i) EXPECT_EQ(cluster.node(i).texts->all(), told) << "seed " << seed;
  }
}

TEST(GroupClient, AMemberThatIsFarBehindGetsACopy) {
  Cluster cluster;
  cluster.machine(2).crash(sim::Crash::power);
  std::vector<std::string> told;
  for (int i = 0; i < 400; ++i) {
    told.push_back(std::to_string(i));
    ASSERT_TRUE(cluster.tell(i % 2, told.back() + "|" + std::string(500, 'x')));
  }
  cluster.machine(2).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(2).texts->all(), told);
  EXPECT_EQ(cluster.node(2).texts->count, 400u);
  cluster.machine(2).crash(sim::Crash::power);
  cluster.machine(2).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.tell(2, "more").value(), "401");
  told.emplace_back("more");
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(2).texts->all(), told);
}

TEST(GroupVerifier, ComparesAllReplicas) {
  Cluster cluster;
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(cluster.tell(0, std::to_string(i)));
  const auto verify = [&] {
    std::vector<std::string> found;
    const auto run = [](Node& node, Instant deadline, std::vector<std::string>& out) -> Task<Result<Bytes>> {
      out = co_await node.verifier->verify("text", deadline);
      co_return Bytes();
    };
    EXPECT_TRUE(cluster.run(1, run(cluster.node(1), cluster.soon(1), found)));
    return found;
  };
  EXPECT_EQ(verify(), std::vector<std::string>());
  KeyValueStore::Batch batch;
  Bytes key;
  ByteWriter out(key);
  out.u32_be(static_cast<uint32_t>(cluster.node(2).group.value));
  out.u32_be(0);
  out.raw("m" + Texts::key(3));
  batch.put(key, "something else");
  cluster.node(2).state->apply(batch);
  ASSERT_EQ(verify().size(), 1u);
  EXPECT_NE(verify()[0].find("differs from that on"), std::string::npos) << verify()[0];
}

TEST(GroupClient, AMemberThatLostItsStoreGetsACopy) {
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
    EXPECT_TRUE(co_await KeyValueStore::remove_folder(disk, "state"));
    done = true;
  }(cluster.machine(1).disk(), removed));
  ASSERT_TRUE(cluster.simulation.run_until([&] { return removed; }, 10s));
  cluster.machine(1).crash(sim::Crash::kill);
  cluster.machine(1).set_process([](sim::Machine& m) { return std::make_unique<Node>(m); });
  cluster.machine(1).start();
  ASSERT_TRUE(cluster.settle());
  EXPECT_EQ(cluster.node(1).texts->all(), told);
}

}  // namespace group_client_test
}  // namespace asterism
