// The Raft host over real RPC, write-ahead log and simulated machines.
#include <gtest/gtest.h>

#include <chrono>

#include "engine/cluster/liveness.h"
#include "engine/cluster/test_member.h"
#include "engine/raft/host.h"
#include "engine/runtime/sim/faults.h"
#include "engine/runtime/sim/linearizability.h"
#include "engine/runtime/sim/machine.h"

namespace asterism::raft {
namespace raft_host_test {

constexpr ShardId foreign{UINT64_MAX};

/// Holds the last value that was agreed on; with a kept log all of them.
struct Register final : StateMachine {
  KeptLog* log = nullptr;
  std::string value;
  uint64_t applied = 0;
  LogIndex last;

  Result<Bytes> apply(const Entry& entry) override {
    const BytesView payload = entry.bytes();
    EXPECT_GT(entry.index, last);
    last = entry.index;
    ++applied;
    if (log) log->applied(entry.index);
    return std::exchange(value, std::string(payload.substr(0, payload.find('|'))));
  }
  KeptLog* kept_log() override { return log; }
  Bytes with_log(const std::string& text, void (KeptLog::*encode)(ByteWriter&) const) const {
    Bytes bytes;
    ByteWriter out(bytes);
    out.sized(text);
    (log->*encode)(out);
    return bytes;
  }
  Bytes snapshot() const override {
    const std::string text = fmt::format("{} {} {}", last.value, applied, value);
    return log ? with_log(text, &KeptLog::encode_state) : text;
  }
  Bytes start_snapshot() const override { return with_log("0 0 -", &KeptLog::encode_start); }
  Status restore(BytesView bytes) override {
    if (log) {
      ByteReader in(bytes);
      bytes = in.sized();
      TRY_STATUS(log->decode_state(in));
    }
    char text[200] = "";
    unsigned long at = 0, count = 0;
    if (sscanf(std::string(bytes).c_str(), "%lu %lu %199s", &at, &count, text) < 2)
      return fail(ErrorCode::corrupt, "register");
    last = LogIndex{at};
    applied = count;
    value = text;
    return {};
  }
};

struct Settings {
  size_t machines = 3;
  uint64_t groups = 1;
  uint64_t snapshot_after_bytes = 4 << 20;
  uint64_t segment_bytes = 4 << 20;
  uint64_t max_pending_bytes = 64 << 20;
  bool watch = true;
  bool kept = false;
  uint64_t referenced_bytes_min = UINT64_MAX;
  Defects defects{};
  std::shared_ptr<int> damages = std::make_shared<int>(0);  // that any node has found
};

/// Never started as a member: it has no metadata log, and runs the test's groups alone.
struct Node final : TestMember {
  Settings settings;
  std::map<ShardId, Register> registers;
  std::map<ShardId, std::unique_ptr<KeptLog>> logs;
  std::optional<Error> failed;
  TaskGroup tasks;

  static MemberSetup options_for(const Settings& settings) {
    MemberSetup chosen;
    chosen.raft.snapshot_after_bytes = settings.snapshot_after_bytes;
    chosen.raft.entry_bytes_most = 2 * settings.snapshot_after_bytes;
    chosen.raft.referenced_bytes_min = settings.referenced_bytes_min;
    chosen.defects = settings.defects;
    chosen.wal.segment_bytes = settings.segment_bytes;
    chosen.wal.max_pending_bytes = settings.max_pending_bytes;
    return chosen;
  }
  Node(sim::Machine& m, const Settings& s)
      : TestMember(m, {.count = s.machines}, options_for(s)), settings(s), tasks(m.executor()) {
    tasks.spawn(run());
  }
  ~Node() override { halt(); }
  void keep(ShardId group) {
    SegmentedLog::Options kept;
    kept.directory = fmt::format("logs/{}", group);
    kept.new_log_id = machine.random().next();
    kept.segment_bytes = 20'000;
    kept.index_interval_bytes = 2000;
    const auto measure = [](BytesView payload) { return group::EntryShape{2, static_cast<int64_t>(payload.size())}; };
    logs[group] = std::make_unique<KeptLog>(log_files, machine.executor(), kept, measure);
    registers[group].log = logs[group].get();
  }
  Task<void> run() {
    auto started = co_await start_groups();
    if (!started) failed = started.error();
    if (failed && getenv("RAFT_VERBOSE")) printf("node %u: %s\n", id.value, failed->to_string().c_str());
  }
  Task<Status> start_groups() {
    const auto ignore = [](const Record&) { return Status(); };
    CO_TRY_STATUS(co_await open({{foreign, ignore}}));
    wal().release(foreign, Position::last());
    host.on_damage([this](ShardId) { ++*settings.damages; });
    const Configuration first = seeds().first_configuration();
    for (uint64_t i = 0; i < settings.groups; ++i) {
      if (settings.kept) keep(ShardId{i});
      CO_TRY_STATUS(host.add_group(ShardId{i}, first, registers[ShardId{i}]));
    }
    CO_TRY_STATUS(rpc.listen(machine.address(7000)));
    for (uint32_t i = 0; i < settings.machines; ++i) {
      if (NodeId{i + 1} == id) continue;
      rpc.set_peer(NodeId{i + 1}, machine.simulation().machine(i).address(7000));
      if (settings.watch) liveness.watch(NodeId{i + 1});
    }
    ready = true;
    co_return Status{};
  }
};

struct Cluster {
  sim::Simulation simulation;
  Settings settings;
  explicit Cluster(Settings s = {}, uint64_t seed = 1) : simulation(seed), settings(s) {
    for (size_t i = 0; i < settings.machines; ++i)
      simulation.add_machine({}).set_process([s](sim::Machine& m) { return std::make_unique<Node>(m, s); });
    for (size_t i = 0; i < settings.machines; ++i) machine(i).start();
  }
  sim::Machine& machine(size_t i) { return simulation.machine(i); }
  bool runs(size_t i) { return machine(i).running() && machine(i).process() != nullptr && node(i).ready; }
  Node& node(size_t i) { return static_cast<Node&>(*machine(i).process()); }

  /// The machine that leads, once all that run agree; -1 where it takes too long.
  int leader(uint64_t group = 0, Duration limit = 20s) {
    NodeId found;
    simulation.run_until(
        [&] {
          found = {};
          for (size_t i = 0; i < settings.machines; ++i) {
            if (!runs(i)) continue;
            const NodeId seen = node(i).host.leader(ShardId{group});
            if (!seen || (found && found != seen) || !runs(seen.value - 1)) return false;
            found = seen;
          }
          return bool(found);
        },
        limit);
    return static_cast<int>(found.value) - 1;
  }
  struct Outcome {
    bool over = false;
    Result<Bytes> result;
  };
  std::shared_ptr<Outcome> start_write(size_t at, uint64_t group, Bytes value) {
    auto outcome = std::make_shared<Outcome>();
    machine(at).spawn([](Node& n, ShardId g, Bytes v, std::shared_ptr<Outcome> out) -> Task<void> {
      auto committed = co_await n.host.propose(g, std::move(v));
      if (committed)
        out->result = std::move(committed->outcome);
      else
        out->result = fail(committed.error());
      out->over = true;
    }(node(at), ShardId{group}, std::move(value), outcome));
    return outcome;
  }
  std::shared_ptr<Outcome> start_read(size_t at, uint64_t group) {
    auto outcome = std::make_shared<Outcome>();
    machine(at).spawn([](Node& n, ShardId g, std::shared_ptr<Outcome> out) -> Task<void> {
      Status barrier = co_await n.host.read_barrier(g);
      out->result = barrier ? Result<Bytes>(n.registers[g].value) : fail(barrier.error());
      out->over = true;
    }(node(at), ShardId{group}, outcome));
    return outcome;
  }
  Result<Bytes> finish(std::shared_ptr<Outcome> outcome) {
    if (!simulation.run_until([&] { return outcome->over; }, 20s)) return fail(ErrorCode::timeout, "no answer");
    return outcome->result;
  }
  Result<Bytes> write(size_t at, uint64_t group, Bytes value) {
    return finish(start_write(at, group, std::move(value)));
  }
  Result<Bytes> read(size_t at, uint64_t group) { return finish(start_read(at, group)); }

  /// Everything that a node's kept log holds: the number of each entry's first record, and its payload.
  std::map<uint64_t, Bytes> kept(size_t at, uint64_t group) {
    std::map<uint64_t, Bytes> found;
    bool over = false;
    machine(at).spawn([](KeptLog& log, std::map<uint64_t, Bytes>& into, bool& end) -> Task<void> {
      for (uint64_t next = 0; next < log.applied_end();) {
        auto read = co_await log.read(next, 5000);
        if (!read && read.error().code == ErrorCode::not_found && next == 0) {
          next = log.first_record();
          continue;
        }
        EXPECT_TRUE(read) << read.error().to_string();
        if (!read || read->empty() || into.contains(read->back().first_record)) break;
        for (const auto& batch : *read) into[batch.first_record] = Bytes(batch.payload);
        next = into.rbegin()->first + 2;
      }
      end = true;
    }(*node(at).logs[ShardId{group}], found, over));
    EXPECT_TRUE(simulation.run_until([&] { return over; }, 20s));
    return found;
  }
};

TEST(RaftHost, ElectsProposesAndReadsEverywhere) {
  Cluster cluster;
  const int leader = cluster.leader();
  ASSERT_GE(leader, 0);
  EXPECT_EQ(cluster.write(leader, 0, "a").value(), "");
  EXPECT_EQ(cluster.write(leader, 0, "b").value(), "a");
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.read(i, 0).value(), "b");
  const size_t follower = (leader + 1) % 3;
  EXPECT_EQ(cluster.write(follower, 0, "c").error().code, ErrorCode::not_leader);
  EXPECT_EQ(cluster.write(leader, 77, "c").error().code, ErrorCode::unavailable);
}

/// Four voters, of which the leader takes two for far neighbours.
struct FarPair : testing::Test {
  static constexpr uint64_t value_bytes = 20'000, values = 50;
  Cluster cluster{{.machines = 4}};
  const uint32_t leader = cluster.leader();
  const uint32_t behind = leader < 2 ? 2 : 0, forwarder = behind + 1;

  FarPair() {
    EXPECT_TRUE(cluster.write(leader, 0, "a"));
    cluster.simulation.run_for(100ms);
    const auto is_far = [this](NodeId node) { return node.value - 1 == forwarder || node.value - 1 == behind; };
    cluster.node(leader).host.forward_among([is_far](NodeId a, NodeId b) { return is_far(a) && is_far(b); });
  }
  /// Large values and small ones, several at a time.
  void write_bulk() {
    std::shared_ptr<Cluster::Outcome> last;
    for (uint64_t i = 0; i < values; ++i) {
      cluster.start_write(leader, 0, Bytes(value_bytes, 'b'));
      cluster.simulation.run_for(200us);
      last = cluster.start_write(leader, 0, fmt::format("{}", i));
      cluster.simulation.run_for(200us);
    }
    EXPECT_TRUE(cluster.finish(last));
  }
  bool has_all(uint32_t machine, Duration limit) {
    const auto applied = [&](uint32_t at) { return cluster.node(at).host.raft(ShardId{0}).applied_index(); };
    return cluster.simulation.run_until([&] { return applied(machine) == applied(leader); }, limit);
  }
  uint64_t sent_to(uint32_t machine) { return cluster.simulation.network().bytes_sent(leader, machine); }
};

TEST_F(FarPair, BulkCrossesTheLinkOnce) {
  cluster.simulation.network().set_link(leader, forwarder, {.delay_base = 20ms, .bytes_per_second = 5'000'000});
  cluster.simulation.network().set_link(leader, behind, {.delay_base = 20ms, .bytes_per_second = 5'000'000});
  write_bulk();
  EXPECT_TRUE(has_all(forwarder, 1s) && has_all(behind, 1s));
  EXPECT_LT(sent_to(forwarder) + sent_to(behind), values * value_bytes * 11 / 10);
}

TEST_F(FarPair, AMemberThatItsNeighbourCannotReachGetsItsAppendsDirectly) {
  cluster.simulation.network().block(forwarder, behind);
  write_bulk();
  EXPECT_TRUE(has_all(behind, 5s));
  write_bulk();
  EXPECT_TRUE(has_all(behind, 100ms)) << "the detour is not tried again at once";
}

TEST_F(FarPair, WritesGoOnWhenTheForwarderDies) {
  cluster.machine(forwarder).crash(sim::Crash::power);
  write_bulk();
  EXPECT_TRUE(has_all(behind, 100ms));
}

bool is_elected_alone(Cluster& cluster, size_t survivor, bool may_lose_entries) {
  Host& host = cluster.node(survivor).host;
  for (int i = 0; i < 50 && !host.is_leader(ShardId{0}); ++i) {
    host.allow_election_among(ShardId{0}, {.nodes = {}, .may_lose_entries = may_lose_entries});
    cluster.simulation.run_for(100ms);
  }
  return host.is_leader(ShardId{0});
}

TEST(RaftHost, TheSurvivorOfTwoLeadsAloneWithEverythingCommitted) {
  for (const bool leader_dies : {true, false}) {
    Cluster cluster({.machines = 2});
    const int leader = cluster.leader();
    ASSERT_TRUE(cluster.write(leader, 0, "a"));
    const size_t dead = leader_dies ? leader : 1 - leader, survivor = 1 - dead;
    cluster.machine(dead).crash(sim::Crash::power);
    cluster.simulation.run_for(3s);
    ASSERT_FALSE(cluster.node(survivor).host.is_leader(ShardId{0})) << "nothing forces a leader by itself";
    ASSERT_TRUE(is_elected_alone(cluster, survivor, false));
    EXPECT_EQ(cluster.write(survivor, 0, "b").value(), "a");
    cluster.machine(survivor).crash(sim::Crash::power);
    for (size_t i = 0; i < 2; ++i) cluster.machine(i).start();
    cluster.simulation.run_for(5s);
    EXPECT_FALSE(cluster.write(dead, 0, "stale"));
    EXPECT_EQ(cluster.read(survivor, 0).value(), "b");
  }
}

TEST(RaftHost, RecoversTwiceAlthoughItsClockWentBack) {
  Cluster cluster;
  const int leader = cluster.leader();
  ASSERT_TRUE(cluster.write(leader, 0, "a"));
  Node& node = cluster.node((leader + 1) % 3);
  for (int loss = 0; loss < 2; ++loss) {
    node.host.remove_group(ShardId{0});
    Register& state = node.registers[ShardId{0}] = Register();
    ASSERT_TRUE(node.host.add_group(ShardId{0}, node.seeds().first_configuration(), state, Host::Past::lost));
    EXPECT_TRUE(cluster.simulation.run_until([&] { return !node.host.recovering() && state.value == "a"; }, 20s))
        << loss;
    node.machine.clock().step_wall(-1h);
  }
}

TEST(RaftHost, ConsentToLoseEntriesOutlastsRoutineCallsAndThenRunsOut) {
  for (const bool is_stale : {false, true}) {
    Cluster cluster;
    const size_t survivor = (cluster.leader() + 1) % 3;
    Host& host = cluster.node(survivor).host;
    if (is_stale) host.allow_election_among(ShardId{0}, {.nodes = {}, .may_lose_entries = true});
    cluster.simulation.run_for(3s);
    for (size_t i = 1; i < 3; ++i) cluster.machine((survivor + i) % 3).crash(sim::Crash::kill);
    cluster.simulation.run_for(3s);
    if (!is_stale) host.allow_election_among(ShardId{0}, {.nodes = {}, .may_lose_entries = true});
    host.allow_election_among(ShardId{0}, {.nodes = {}, .may_lose_entries = false});
    host.campaign(ShardId{0});
    EXPECT_EQ(is_elected_alone(cluster, survivor, false), !is_stale);
  }
}

TEST(RaftHost, OneOfThreeLeadsAloneOnlyWhereEntriesMayBeLost) {
  Cluster cluster;
  ASSERT_GE(cluster.leader(), 0);
  for (size_t i = 1; i < 3; ++i) cluster.machine(i).crash(sim::Crash::kill);
  cluster.simulation.run_for(3s);
  EXPECT_FALSE(is_elected_alone(cluster, 0, false));
  EXPECT_TRUE(is_elected_alone(cluster, 0, true));
}

TEST(RaftHost, AcknowledgedWritesSurviveThePowerLossOfAll) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    Cluster cluster({}, seed);
    std::string last;
    for (int round = 0; round < 4; ++round) {
      const int leader = cluster.leader();
      ASSERT_GE(leader, 0);
      for (int i = 0; i < 5; ++i) {
        const std::string value = fmt::format("{}-{}", round, i);
        auto outcome = cluster.write(leader, 0, value);
        ASSERT_TRUE(outcome) << outcome.error().to_string();
        EXPECT_EQ(*outcome, last);
        last = value;
      }
      for (size_t i = 0; i < 3; ++i) cluster.machine(i).crash(round % 2 ? sim::Crash::kill : sim::Crash::power);
      for (size_t i = 0; i < 3; ++i) cluster.machine(i).start();
    }
    ASSERT_GE(cluster.leader(), 0);
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.read(i, 0).value(), last);
  }
}

TEST(RaftHost, LeaderThatDiesIsReplacedAndComesBack) {
  Cluster cluster;
  const int first = cluster.leader();
  ASSERT_TRUE(cluster.write(first, 0, "a"));
  cluster.simulation.run_for(10s);  // at rest
  EXPECT_EQ(cluster.node(first).host.counters().quiet, 1u);
  cluster.machine(first).crash(sim::Crash::power);
  cluster.simulation.run_for(5s);
  const int second = cluster.leader();
  ASSERT_GE(second, 0);
  ASSERT_NE(second, first);
  ASSERT_TRUE(cluster.write(second, 0, "b"));
  cluster.machine(first).start();
  cluster.simulation.run_for(2s);
  EXPECT_EQ(cluster.read(first, 0).value(), "b");
}

TEST(RaftHost, HandsOverWhatItLeads) {
  Settings settings;
  settings.groups = 8;
  Cluster cluster(settings);
  for (uint64_t group = 0; group < settings.groups; ++group) {
    const int leader = cluster.leader(group);
    ASSERT_GE(leader, 0);
    EXPECT_TRUE(cluster.write(leader, group, "a"));
  }
  const auto led = [&] {
    size_t count = 0;
    for (uint64_t group = 0; group < settings.groups; ++group) count += cluster.node(0).host.is_leader(ShardId{group});
    return count;
  };
  for (int tries = 0; tries < 50 && cluster.node(0).host.hand_over() > 0; ++tries) cluster.simulation.run_for(200ms);
  EXPECT_EQ(led(), 0u);
  for (uint64_t group = 0; group < settings.groups; ++group) {
    const int leader = cluster.leader(group);
    ASSERT_GT(leader, 0);
    EXPECT_EQ(cluster.write(leader, group, "b").value(), "a");
  }
}

/// Another owner fills the first node's log, so that its groups write their bases again to give up old segments.
void outgrow_groups(Cluster& cluster, uint64_t mib) {
  WriteAheadLog& wal = cluster.node(0).wal();
  const uint64_t before = wal.counters().bytes;
  const Bytes filler(1 << 20, 'x');
  for (uint64_t i = 0; i < mib; ++i) {
    Result<Position> position;
    ASSERT_TRUE(
        cluster.simulation.run_until([&] { return (position = wal.append(foreign, 1, filler)).has_value(); }, 10s));
    wal.release(foreign, *position);
  }
  wal.release(foreign, Position::last());
  cluster.simulation.run_for(10s);
  EXPECT_GT(wal.counters().bytes - before, (mib + 1) << 20) << "no base was written";
}

TEST(RaftHost, WhatAGroupHoldsMayBeLargerThanARecordOfTheLog) {
  Settings settings;
  settings.machines = 1;
  settings.snapshot_after_bytes = 1 << 30;
  Cluster cluster(settings);
  ASSERT_EQ(cluster.leader(), 0);
  for (const char* value : {"a", "b"}) ASSERT_TRUE(cluster.write(0, 0, value + ("|" + std::string(40 << 20, 'p'))));
  EXPECT_EQ(cluster.write(0, 0, std::string(group::max_entry_bytes + 1, 'p')).error().code, ErrorCode::too_large);
  outgrow_groups(cluster, 100);
  EXPECT_FALSE(cluster.node(0).host.failure());
  cluster.machine(0).crash(sim::Crash::power);
  cluster.machine(0).start();
  ASSERT_EQ(cluster.leader(), 0);
  EXPECT_EQ(cluster.read(0, 0).value(), "b");
}

TEST(RaftHost, AnIdleGroupThatFillsManySegmentsIsNotRewrittenForEver) {
  Settings settings;
  settings.machines = 1;
  settings.snapshot_after_bytes = 1 << 30;
  Cluster cluster(settings);
  ASSERT_EQ(cluster.leader(), 0);
  ASSERT_TRUE(cluster.write(0, 0, "a|" + std::string(30 << 20, 'p')));
  outgrow_groups(cluster, 80);
  const uint64_t written = cluster.node(0).wal().counters().bytes;
  cluster.simulation.run_for(5s);
  EXPECT_EQ(cluster.node(0).wal().counters().bytes, written);
}

TEST(RaftHost, SnapshotsBoundTheLogAndServeALaggard) {
  Settings settings;
  settings.snapshot_after_bytes = 20'000;
  settings.segment_bytes = 64 << 10;
  Cluster cluster(settings);
  int leader = cluster.leader();
  const size_t laggard = (leader + 1) % 3;
  cluster.machine(laggard).crash(sim::Crash::power);
  for (int i = 0; i < 400; ++i) ASSERT_TRUE(cluster.write(leader, 0, fmt::format("v{}|{}", i, std::string(500, 'p'))));
  EXPECT_GT(cluster.node(leader).host.counters().snapshots, 5u);
  EXPECT_LE(cluster.node(leader).wal().segments(), 3u);
  cluster.machine(laggard).start();
  cluster.simulation.run_for(3s);
  EXPECT_EQ(cluster.node(laggard).registers[ShardId{0}].value, "v399");
  EXPECT_EQ(cluster.node(laggard).registers[ShardId{0}].applied, 400u);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).crash(sim::Crash::power);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).start();
  leader = cluster.leader();
  ASSERT_GE(leader, 0);
  EXPECT_EQ(cluster.read(laggard, 0).value(), "v399");
  EXPECT_EQ(cluster.node(laggard).registers[ShardId{0}].applied, 400u);
}

TEST(RaftHost, KeptLogsHoldEveryEntryAndBringMembersUpToDate) {
  Settings settings;
  settings.kept = true;
  settings.snapshot_after_bytes = 20'000;
  settings.segment_bytes = 64 << 10;
  Cluster cluster(settings);
  int leader = cluster.leader();
  const size_t laggard = (leader + 1) % 3;
  cluster.machine(laggard).crash(sim::Crash::power);
  std::map<uint64_t, Bytes> written;
  const auto write = [&](int from, int to) {
    for (int i = from; i < to; ++i) {
      written[static_cast<uint64_t>(i) * 2] = fmt::format("v{}|{}", i, std::string(1200, 'p'));
      ASSERT_TRUE(cluster.write(leader, 0, written.rbegin()->second));
    }
  };
  write(0, 400);
  EXPECT_GT(cluster.node(leader).host.counters().snapshots, 5u);
  EXPECT_LE(cluster.node(leader).wal().segments(), 3u);
  EXPECT_EQ(cluster.kept(leader, 0), written);
  cluster.machine(laggard).start();
  cluster.simulation.run_for(5s);
  EXPECT_EQ(cluster.kept(laggard, 0), written);

  // What is cut is gone, and who lacks it begins behind it.
  cluster.machine(laggard).crash(sim::Crash::power);
  write(400, 500);
  cluster.simulation.run_for(1s);
  for (size_t i = 0; i < 3; ++i)
    if (i != laggard) cluster.node(i).logs[ShardId{0}]->cut_before(901);
  cluster.simulation.run_for(1s);
  written.erase(written.begin(), written.find(900));
  EXPECT_EQ(cluster.kept(leader, 0), written);
  cluster.machine(laggard).start();
  cluster.simulation.run_for(5s);
  EXPECT_EQ(cluster.kept(laggard, 0), written);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).crash(i == 1 ? sim::Crash::power : sim::Crash::kill);
  for (size_t i = 0; i < 3; ++i) cluster.machine(i).start();
  leader = cluster.leader();
  ASSERT_GE(leader, 0);
  write(500, 510);
  cluster.simulation.run_for(1s);
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.kept(i, 0), written) << i;
}

// Large writes: the write-ahead log refers to them.

Settings with_references(size_t machines, std::optional<Defect> planted = {}) {
  Settings settings{.machines = machines, .snapshot_after_bytes = 20'000, .kept = true, .referenced_bytes_min = 3000};
  if (planted) settings.defects.plant(*planted);
  return settings;
}

Bytes value_of(size_t number, bool large) {
  return fmt::format("v{}|{}", number, std::string(large ? 5000 : 50, static_cast<char>('a' + number % 26)));
}

void crash_after_some_events(Cluster& cluster, size_t at, uint64_t most) {
  Random& random = cluster.simulation.random();
  for (uint64_t left = random.below(most); left > 0; --left) cluster.simulation.step();
  cluster.machine(at).crash(random.chance(0.5) ? sim::Crash::kill : sim::Crash::power);
  cluster.machine(at).start();
}

/// A node alone is stopped at any moment of its writes, and again while it starts. Whether it has all it acknowledged.
bool survives_crashes(uint64_t seed, std::optional<Defect> planted = {}) {
  Cluster cluster(with_references(1, planted), seed);
  std::vector<std::pair<Bytes, std::shared_ptr<Cluster::Outcome>>> writes;
  for (int round = 0; round < 6; ++round) {
    if (cluster.leader() != 0) return false;
    for (int i = 0; i < 6; ++i) {
      const Bytes value = value_of(writes.size(), cluster.simulation.random().chance(0.5));
      writes.emplace_back(value, cluster.start_write(0, 0, value));
      for (uint64_t left = cluster.simulation.random().below(20); left > 0; --left) cluster.simulation.step();
    }
    crash_after_some_events(cluster, 0, 30);
    crash_after_some_events(cluster, 0, 150);
  }
  if (cluster.leader() != 0 || !cluster.write(0, 0, "end")) return false;
  const auto stored = cluster.kept(0, 0);
  auto next = stored.begin();
  for (const auto& [value, outcome] : writes) {
    if (next != stored.end() && next->second == value)
      ++next;
    else if (outcome->over && outcome->result)
      return false;
  }
  return next != stored.end() && next->second == "end";
}

/// A leader that was cut off is stopped while its large entries are replaced. Whether it goes on without damage.
bool survives_replacement(uint64_t seed, std::optional<Defect> planted = {}) {
  Cluster cluster(with_references(3, planted), seed);
  const auto old = static_cast<uint32_t>(cluster.leader());
  EXPECT_TRUE(cluster.write(old, 0, value_of(0, true)));
  const std::vector<uint32_t> others{(old + 1) % 3, (old + 2) % 3};
  cluster.simulation.network().partition({old}, others);
  for (size_t i = 1; i < 3; ++i) cluster.start_write(old, 0, value_of(i, true));
  const auto leads = [&](uint32_t i) { return cluster.node(i).host.is_leader(ShardId{0}); };
  EXPECT_TRUE(cluster.simulation.run_until([&] { return std::ranges::any_of(others, leads); }, 20s));
  EXPECT_TRUE(cluster.write(*std::ranges::find_if(others, leads), 0, value_of(3, true)));
  const Term term = cluster.node(old).logs[ShardId{0}]->terms().back().term;
  cluster.simulation.network().heal();
  const auto replaced = [&] { return cluster.node(old).logs[ShardId{0}]->terms().back().term != term; };
  EXPECT_TRUE(
      cluster.simulation.run_until([&] { return cluster.node(old).host.raft(ShardId{0}).term() != term; }, 20s));
  // The record waits behind these, for longer than it takes to cut the kept log.
  for (int i = 0; i < 3; ++i) EXPECT_TRUE(cluster.node(old).wal().append(foreign, 1, Bytes(3 << 20, 'x')));
  EXPECT_TRUE(cluster.simulation.run_until(replaced, 20s));
  crash_after_some_events(cluster, old, 40);
  cluster.simulation.run_for(5s);
  const std::map<uint64_t, Bytes> expected{{0, value_of(0, true)}, {2, value_of(3, true)}};
  return *cluster.settings.damages == 0 && cluster.kept(old, 0) == expected;
}

TEST(RaftHost, LargeWritesAreWrittenOnce) {
  Cluster cluster(with_references(3));
  const int leader = cluster.leader();
  for (size_t i = 0; i < 100; ++i) ASSERT_TRUE(cluster.write(leader, 0, value_of(i, true)));
  cluster.simulation.run_for(1s);
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_LT(cluster.node(i).wal().counters().bytes, 100 * 5000 / 8) << i;
    EXPECT_EQ(cluster.kept(i, 0).size(), 100u) << i;
  }
}

TEST(RaftHost, ACrashBetweenTheTwoWritesLosesNothing) {
  for (uint64_t seed = 1; seed <= 150; ++seed) ASSERT_TRUE(survives_crashes(seed)) << "seed " << seed;
  for (uint64_t seed = 1; seed <= 20; ++seed) ASSERT_TRUE(survives_replacement(seed)) << "seed " << seed;
}

TEST(RaftHost, PlantedBugsOfReferencesAreFound) {
  const auto is_found = [](auto survives, Defect planted) {
    for (uint64_t seed = 1; seed <= 50; ++seed)
      if (!survives(seed, planted)) return true;
    return false;
  };
  EXPECT_TRUE(is_found(survives_crashes, defect::refer_before_sync));
  EXPECT_TRUE(is_found(survives_crashes, defect::rewrite_referenced));
  EXPECT_TRUE(is_found(survives_replacement, defect::cut_referenced));
}

TEST(RaftHost, AReferencedEntryThatIsFlippedOrGoneIsDamage) {
  const std::string segment = fmt::format("logs/0/{:020}.log", 0);
  for (const bool gone : {false, true}) {
    Cluster cluster(with_references(1));
    ASSERT_EQ(cluster.leader(), 0);
    ASSERT_TRUE(cluster.write(0, 0, value_of(0, true)));
    cluster.machine(0).crash(sim::Crash::power);
    sim::FileStore& files = cluster.machine(0).disk().store();
    files.connect();
    ASSERT_TRUE(gone ? files.remove(segment) : files.corrupt(segment, 3000));
    cluster.machine(0).start();
    cluster.simulation.run_for(5s);
    EXPECT_EQ(*cluster.settings.damages, 1) << gone;
    EXPECT_FALSE(cluster.node(0).host.has_group(ShardId{0})) << "it must not go on without the entry";
    EXPECT_FALSE(cluster.node(0).host.stopped());
  }
}

TEST(RaftHost, ADiskThatFillsUpAtEitherWriteLosesNothing) {
  for (uint64_t room = 0; room < 16'000; room += 130) {
    Cluster cluster(with_references(1), room + 1);
    ASSERT_EQ(cluster.leader(), 0);
    ASSERT_TRUE(cluster.write(0, 0, value_of(0, true)));
    sim::FileStore& files = cluster.machine(0).disk().store();
    files.set_capacity(files.used_bytes() + room);
    size_t acknowledged = 1;
    while (cluster.write(0, 0, value_of(acknowledged, true))) ++acknowledged;
    ASSERT_TRUE(cluster.node(0).host.failure());
    EXPECT_EQ(cluster.node(0).host.failure()->code, ErrorCode::no_space);
    files.set_capacity(UINT64_MAX);
    cluster.machine(0).crash(room % 260 == 0 ? sim::Crash::kill : sim::Crash::power);
    cluster.machine(0).start();
    ASSERT_EQ(cluster.leader(), 0) << room;
    ASSERT_TRUE(cluster.write(0, 0, "end"));
    const auto stored = cluster.kept(0, 0);
    for (size_t i = 0; i < acknowledged; ++i) ASSERT_EQ(stored.at(2 * i), value_of(i, true)) << room;
  }
}

TEST(RaftHost, FrozenLeaderReadsNothingStaleWhenItThaws) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    Cluster cluster({}, seed);
    const int old = cluster.leader();
    ASSERT_TRUE(cluster.write(old, 0, "old"));
    ASSERT_EQ(cluster.read(old, 0).value(), "old");
    cluster.machine(old).freeze(60s);
    auto stale = cluster.start_read(old, 0);  // runs first when it thaws
    int next = -1;
    ASSERT_TRUE(cluster.simulation.run_until(
        [&] {
          for (int i = 0; i < 3; ++i)
            if (i != old && cluster.node(i).host.is_leader(ShardId{0})) next = i;
          return next >= 0;
        },
        20s));
    ASSERT_TRUE(cluster.write(next, 0, "new"));
    auto late = cluster.start_read(old, 0);
    cluster.machine(old).thaw();
    for (auto& outcome : {late}) {
      auto value = cluster.finish(outcome);
      if (value) EXPECT_EQ(*value, "new") << "seed " << seed;
    }
  }
}

TEST(RaftHost, FullLogDelaysAndDoesNotStopIt) {
  Settings settings;
  settings.max_pending_bytes = 300'000;
  Cluster cluster(settings);
  const int leader = cluster.leader();
  auto& node = cluster.node(leader);
  std::vector<std::shared_ptr<Cluster::Outcome>> outcomes;
  for (int i = 0; i < 50; ++i) {
    while (node.wal().append(foreign, 1, Bytes(40'000, 'x'))) {
    }
    outcomes.push_back(cluster.start_write(leader, 0, fmt::format("v{}|{}", i, std::string(3000, 'p'))));
    cluster.simulation.run_for(1ms);
  }
  for (auto& outcome : outcomes) EXPECT_TRUE(cluster.finish(outcome));
  EXPECT_FALSE(node.host.stopped());
  EXPECT_EQ(cluster.read(leader, 0).value(), "v49");
}

TEST(RaftHost, RestingGroupsDoNotHoldOldSegments) {
  Settings settings;
  settings.groups = 200;
  settings.segment_bytes = 256 << 10;
  Cluster cluster(settings);
  cluster.simulation.run_for(20s);
  auto& node = cluster.node(0);
  EXPECT_EQ(node.host.counters().quiet, 200u);
  for (int i = 0; i < 400; ++i) {
    auto position = node.wal().append(foreign, 1, Bytes(64 << 10, 'x'));
    ASSERT_TRUE(position);
    node.wal().release(foreign, *position);
    cluster.simulation.run_for(50ms);
    if (i > 100) ASSERT_LE(node.wal().segments(), 12u) << i;
  }
  cluster.machine(0).crash(sim::Crash::power);
  cluster.machine(0).start();
  cluster.simulation.run_for(5s);
  ASSERT_TRUE(cluster.runs(0));
  EXPECT_GE(cluster.leader(199), 0);
}

TEST(RaftHost, OneSyncServesManyGroups) {
  Settings settings;
  settings.groups = 1000;
  Cluster cluster(settings);
  ASSERT_GE(cluster.leader(999), 0);
  cluster.simulation.run_for(20s);
  std::array<uint64_t, 3> syncs{}, writes{};
  for (size_t i = 0; i < 3; ++i) {
    syncs[i] = cluster.node(i).wal().counters().syncs;
    writes[i] = cluster.node(i).host.counters().writes;
  }
  std::vector<std::shared_ptr<Cluster::Outcome>> outcomes;
  for (uint64_t group = 0; group < 1000; ++group) {
    const int leader = cluster.leader(group);
    ASSERT_GE(leader, 0);
    outcomes.push_back(cluster.start_write(leader, group, "x"));
  }
  for (auto& outcome : outcomes) ASSERT_TRUE(cluster.finish(outcome));
  for (size_t i = 0; i < 3; ++i) {
    syncs[i] = cluster.node(i).wal().counters().syncs - syncs[i];
    writes[i] = cluster.node(i).host.counters().writes - writes[i];
    EXPECT_GE(writes[i], 1000u);
    EXPECT_LT(syncs[i] * 20, writes[i]) << "machine " << i << ": " << syncs[i] << " syncs";
  }
}

TEST(RaftHost, GroupsAtRestCostNothing) {
  uint64_t events[2];
  for (int many = 0; many < 2; ++many) {
    Settings settings;
    settings.groups = many ? 5000 : 1;
    settings.watch = false;
    Cluster cluster(settings);
    const auto began = std::chrono::steady_clock::now();
    cluster.simulation.run_for(30s);
    const auto took = std::chrono::steady_clock::now() - began;
    for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.node(i).host.counters().quiet, settings.groups);
    const uint64_t before = cluster.simulation.events_run();
    cluster.simulation.run_for(60s);
    events[many] = cluster.simulation.events_run() - before;
    size_t bytes = 0;
    for (uint64_t i = 0; i < settings.groups; ++i) bytes += cluster.node(0).host.raft(ShardId{i}).memory_bytes();
    if (many) {
      RecordProperty("bytes_per_group", static_cast<int>(bytes / settings.groups));
      EXPECT_LT(bytes / settings.groups, 2500u);
      EXPECT_LT(took, 20s);
      printf("5000 groups: %zu bytes of Raft each, election and rest in %lld ms of real time, %lu events in 60 s\n",
             bytes / settings.groups, static_cast<long long>(took / 1ms), static_cast<unsigned long>(events[1]));
    }
  }
  EXPECT_LT(events[1], events[0] + 100);
  EXPECT_LT(events[1], 1000u);
}

TEST(RaftHost, GroupsRestWithoutAMemberThatIsDown) {
  Settings settings;
  settings.groups = 50;
  Cluster cluster(settings);
  cluster.simulation.run_for(20s);
  cluster.machine(2).crash(sim::Crash::power);
  cluster.simulation.run_for(20s);
  for (size_t i = 0; i < 2; ++i) EXPECT_EQ(cluster.node(i).host.counters().quiet, settings.groups);
  for (uint64_t group = 0; group < settings.groups; ++group)
    ASSERT_TRUE(cluster.write(static_cast<size_t>(cluster.leader(group)), group, "while it was down"));
  cluster.simulation.run_for(20s);
  for (size_t i = 0; i < 2; ++i) EXPECT_EQ(cluster.node(i).host.counters().quiet, settings.groups);
  cluster.machine(2).start();
  cluster.simulation.run_for(20s);
  for (uint64_t group = 0; group < settings.groups; ++group)
    EXPECT_EQ(cluster.node(2).registers[ShardId{group}].value, "while it was down");
  for (size_t i = 0; i < 3; ++i) EXPECT_EQ(cluster.node(i).host.counters().quiet, settings.groups);
}

/// Clients that write and read registers while machines and links fail.
class Clients {
 public:
  explicit Clients(Cluster& cluster) : cluster_(cluster) {}
  void step() {
    const size_t at = cluster_.simulation.random().below(cluster_.settings.machines);
    if (!cluster_.runs(at)) return;
    const uint64_t group = cluster_.simulation.random().below(cluster_.settings.groups);
    const bool write = cluster_.simulation.random().chance(0.5);
    const size_t n = history_.size();
    history_.push_back({fmt::format("{}", group), write, write ? fmt::format("v{}", n) : "", now(), Instant::never()});
    void_.push_back(false);
    cluster_.machine(at).spawn(run(*this, cluster_.node(at), ShardId{group}, n));
  }
  std::vector<sim::RegisterOperation> history() const {
    std::vector<sim::RegisterOperation> kept;
    for (size_t i = 0; i < history_.size(); ++i)
      if (!void_[i]) kept.push_back(history_[i]);
    return kept;
  }
  size_t known = 0;

 private:
  Instant now() const { return cluster_.simulation.now(); }
  static Task<void> run(Clients& self, Node& node, ShardId group, size_t n) {
    ErrorCode code;
    if (self.history_[n].write) {
      auto committed = co_await node.host.propose(group, self.history_[n].value + "|" + std::string(100, 'p'));
      if (committed) co_return self.finish(n);
      code = committed.error().code;
    } else {
      Status barrier = co_await node.host.read_barrier(group);
      if (barrier) {
        self.history_[n].value = node.registers[group].value;
        co_return self.finish(n);
      }
      code = barrier.error().code;
    }
    // These promise that nothing was done, and nobody may see it.
    if (code == ErrorCode::not_leader || code == ErrorCode::unavailable || code == ErrorCode::overloaded)
      self.void_[n] = true;
  }
  void finish(size_t n) {
    history_[n].end = now();
    ++known;
  }
  Cluster& cluster_;
  std::vector<sim::RegisterOperation> history_;
  std::vector<bool> void_;
};

void storm(uint64_t seed) {
  Settings settings;
  settings.groups = 4;
  settings.snapshot_after_bytes = 10'000;
  settings.segment_bytes = 64 << 10;
  settings.kept = seed % 2 == 0;
  if (seed % 4 == 0) settings.referenced_bytes_min = 105;  // the values with three digits, and writes of several
  Cluster cluster(settings, seed);
  Clients clients(cluster);
  std::vector<sim::Machine*> machines;
  for (size_t i = 0; i < 3; ++i) machines.push_back(&cluster.machine(i));
  sim::Nemesis nemesis(cluster.simulation, machines, sim::FaultPlan::from(cluster.simulation.random(), 2s), 1);
  cluster.simulation.run_for(2s);
  nemesis.start();
  for (int i = 0; i < 600; ++i) {
    clients.step();
    cluster.simulation.run_for(Duration(cluster.simulation.random().below(40'000'000)));
  }
  nemesis.heal();
  cluster.simulation.run_for(2s);
  for (size_t i = 0; i < 3; ++i) {
    if (cluster.runs(i) && !cluster.node(i).host.stopped()) continue;
    if (cluster.machine(i).running()) cluster.machine(i).crash(sim::Crash::kill);
    cluster.machine(i).start();
  }
  for (uint64_t group = 0; group < settings.groups; ++group) {
    const int leader = cluster.leader(group, 60s);
    ASSERT_GE(leader, 0) << "seed " << seed << " group " << group << "\n" << nemesis.plan().describe();
    Result<Bytes> written = fail(ErrorCode::unavailable, "");
    for (int i = 0; i < 10 && !written; ++i) {
      written = cluster.write(cluster.leader(group, 60s), group, "end");
      cluster.simulation.run_for(200ms);
    }
    ASSERT_TRUE(written) << "seed " << seed << ": " << written.error().to_string();
    for (size_t i = 0; i < 3; ++i) {
      Result<Bytes> value = fail(ErrorCode::unavailable, "");
      for (int k = 0; k < 30 && !value; ++k) {
        value = cluster.read(i, group);
        if (!value) cluster.simulation.run_for(200ms);
      }
      EXPECT_EQ(value ? *value : value.error().to_string(), "end")
          << "seed " << seed << " group " << group << " on " << i << " led by " << cluster.leader(group, 1s);
    }
  }
  for (uint64_t group = 0; settings.kept && group < settings.groups; ++group) {
    const auto all = cluster.kept(0, group);
    EXPECT_EQ(all.size() * 2, cluster.node(0).logs[ShardId{group}]->applied_end()) << "seed " << seed;
    for (size_t i = 1; i < 3; ++i) EXPECT_EQ(cluster.kept(i, group), all) << "seed " << seed << " on " << i;
  }
  EXPECT_EQ(*settings.damages, 0) << "seed " << seed;
  auto violation = sim::find_violation(clients.history());
  EXPECT_FALSE(violation) << "seed " << seed << ": " << *violation << nemesis.plan().describe();
  EXPECT_GT(clients.known, 20u) << "seed " << seed << " " << nemesis.plan().describe();
}

TEST(RaftHost, RegistersStayLinearizableInStorms) {
  const char* more = getenv("RAFT_SEEDS");
  const uint64_t seeds = more ? strtoull(more, nullptr, 10) : 100;
  if (const char* only = getenv("RAFT_SEED")) return storm(strtoull(only, nullptr, 10));
  for (uint64_t seed = 1; seed <= seeds && !::testing::Test::HasFailure(); ++seed) storm(seed);
}

}  // namespace raft_host_test
}  // namespace asterism::raft
