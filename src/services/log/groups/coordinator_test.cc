// Coordinators on simulated machines: their state on disk, its migration from blobs, and their limits.
#include "services/log/groups/coordinator.h"

#include <gtest/gtest.h>

#include "engine/group/stored_map_key.h"
#include "engine/runtime/sim/seeded_random.h"
#include "engine/runtime/sim/sim_disk.h"
#include "engine/runtime/timeout.h"
#include "front/service/test_service_member.h"
#include "services/log/groups/test_released_groups.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::log {
namespace coordinator_test {

enum class Version : uint8_t {
  released,  // stores what release d1cdf82 stored: its snapshots are blobs
  newest,
};

struct ReleasedCoordinator final : group::StateMachine {
  ReleasedGroups stored;

  Result<Bytes> apply(const group::Entry& entry) override {
    stored.apply(entry.bytes());
    return Bytes();
  }
  Bytes snapshot() const override { return stored.snapshot(); }
  Status restore(BytesView snapshot) override {
    stored.restore(snapshot);
    return {};
  }
};

struct Shape {
  uint64_t seed = 1;
  uint32_t coordinators = 1;
  uint64_t memory_bytes = 12 << 20;
  bool small = true;  // snapshots and flushes come every few entries
};

struct Node final : TestServiceMember {
  std::optional<Topics> released_topics;
  ReleasedCoordinator released;
  std::optional<PartitionedLog> log;

  static MemberSetup options_of(const Shape& shape) {
    MemberSetup chosen;
    if (!shape.small) return chosen;
    chosen.raft.snapshot_after_bytes = 2000;
    chosen.raft.snapshot_chunk_bytes = 300;
    chosen.state.memtable_bytes = chosen.wal.segment_bytes = 64 << 10;
    return chosen;
  }
  Node(sim::Machine& on, Version version, const Shape& shape) : TestServiceMember(on, {}, options_of(shape)) {
    context().memory_bytes = shape.memory_bytes;
    boot(run(version));
  }
  ~Node() override { halt(); }

  Task<Status> run(Version version) {
    CO_TRY_STATUS(co_await open());
    if (version == Version::released) {
      metadata.state().add_section(Topics::section_name, released_topics.emplace(cluster));
      const auto coordinate = [this](const GroupInfo&) -> group::StateMachine& { return released; };
      keeper.add_machines(coordinator_groups, {coordinate, [](ShardId) {}});
    } else {
      log.emplace(context());
    }
    CO_TRY_STATUS(start(seeds()));
    co_return co_await join();
  }
};

constexpr BytesView marker_key = "z";

struct Cluster {
  const Shape shape;
  sim::Simulation simulation{shape.seed};
  std::vector<Version> versions;
  ShardId group;  // of the first coordinator
  ReleasedGroups model;
  sim::SeededRandom random{shape.seed};

  explicit Cluster(std::vector<Version> first, Shape chosen = {}) : shape(chosen), versions(std::move(first)) {
    for (size_t i = 0; i < versions.size(); ++i)
      simulation.add_machine({}).set_process(
          [this, i](sim::Machine& on) { return std::make_unique<Node>(on, versions[i], shape); });
    for (size_t i = 0; i < versions.size(); ++i) machine(i).start();
    for (size_t i = 0; i < versions.size(); ++i) wait([&] { return runs(i); });
    const Bytes create = Topics::create_coordinators(shape.coordinators);
    EXPECT_TRUE(run(0, node(0).metadata.propose(Topics::section_name, create, soon(0))));
    group = (node(0).log ? node(0).log->topics() : *node(0).released_topics).coordinators().at(0);
    leader();
  }

  sim::Machine& machine(size_t i) { return simulation.machine(i); }
  Node& node(size_t i) { return static_cast<Node&>(*machine(i).process()); }
  bool runs(size_t i) { return machine(i).running() && node(i).ready; }
  Instant soon(size_t i) { return machine(i).executor().now() + 30s; }
  Coordinator& coordinator(const std::string& id) { return *node(leader()).log->coordinator(id); }
  void wait(const std::function<bool()>& condition) {
    ASSERT_TRUE(simulation.run_until(condition, 60s)) << "seed " << shape.seed;
  }
  size_t leader() {
    size_t found = 0;
    wait([&] {
      for (found = 0; found < versions.size(); ++found)
        if (runs(found) && node(found).host.is_leader(group)) return true;
      return false;
    });
    ASSERT(found < versions.size());
    return found;
  }
  void restart(size_t i, Version version, sim::Crash crash = sim::Crash::power) {
    if (machine(i).running()) machine(i).crash(crash);
    versions[i] = version;
    machine(i).start();
  }

  template <class T>
  std::vector<T> run_all(size_t at, std::vector<Task<T>> tasks) {
    std::vector<T> outcomes(tasks.size());
    size_t done = 0;
    for (size_t i = 0; i < tasks.size(); ++i)
      machine(at).spawn([](Task<T> task, T& out, size_t& count) -> Task<void> {
        out = co_await std::move(task);
        ++count;
      }(std::move(tasks[i]), outcomes[i], done));
    wait([&] { return done == tasks.size(); });
    return outcomes;
  }
  template <class T>
  T run(size_t at, Task<T> task) {
    std::vector<Task<T>> tasks;
    tasks.push_back(std::move(task));
    return std::move(run_all(at, std::move(tasks)).front());
  }
  template <class T>
  T ask(Task<T> task) {
    return run(leader(), std::move(task));
  }

  /// Repeats the change until it is acknowledged; a repetition has no effect.
  void change(const Bytes& bytes) {
    const auto propose = [](raft::Host& host, ShardId to, Bytes entry) -> Task<Status> {
      CO_TRY_STATUS(co_await with_timeout(5s, host.propose(to, std::move(entry))));
      co_return Status();
    };
    while (!ask(propose(node(leader()).host, group, bytes))) simulation.run_for(10ms);
    model.apply(bytes);
  }
  void change_at_random(size_t count) {
    for (size_t i = 0; i < count; ++i) change(random_group_change(random));
  }

  group::StoredMap& map(size_t i) { return *node(i).log->coordinators().at(0)->stored_map(); }
  Bytes state(size_t i) {
    return node(i).log ? blob_of(node(i).log->coordinators().at(0)->stored()) : node(i).released.snapshot();
  }
  /// Starts all nodes, and compares each replica with the model once it has applied everything.
  void check() {
    for (size_t i = 0; i < versions.size(); ++i)
      if (!machine(i).running()) machine(i).start();
    while (!ask(node(leader()).host.read_barrier(group))) simulation.run_for(10ms);
    const group::LogIndex committed = node(leader()).host.raft(group).commit_index();
    for (size_t i = 0; i < versions.size(); ++i) {
      const auto has_applied = [&] {
        return runs(i) && node(i).host.has_group(group) && node(i).host.raft(group).applied_index() >= committed;
      };
      ASSERT_NO_FATAL_FAILURE(wait(has_applied));
      ASSERT_TRUE(state(i) == model.snapshot()) << "seed " << shape.seed << ", node " << i;
    }
  }

  /// Writes a key that only the map has: a copy of the map carries it, and a blob does not.
  void mark(size_t i) {
    ASSERT_TRUE(map(i).apply(std::vector<OrderedMap::Change>{{Bytes(marker_key), ""}}));
    map(i).commit(map(i).applied());
    bool synced = false;
    map(i).sync([&](Status) { synced = true; });
    wait([&] { return synced; });
  }
  bool is_marked(size_t i) { return map(i).get(marker_key)->has_value(); }
};

// Snapshots.

TEST(Coordinator, AgreesWithTheModelThroughCrashesAndAnUpgrade) {
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    Cluster cluster(std::vector(3, Version::released), {.seed = seed});
    for (int round = 0; round < 16; ++round) {
      const Version version = round < 4 ? Version::released : Version::newest;
      if (round == 4)
        for (size_t i = 0; i < 3; ++i) cluster.restart(i, version);
      const size_t victim = cluster.random.below(3);
      const sim::Crash crash = cluster.random.chance(0.5) ? sim::Crash::kill : sim::Crash::power;
      cluster.machine(victim).crash(crash);
      cluster.change_at_random(cluster.random.below(80));
      // The second crash may hit the start, or a snapshot on its way.
      cluster.restart(victim, version);
      cluster.simulation.run_for(sim::random_between(cluster.random, 0ms, 600ms));
      cluster.restart(victim, version, crash);
      cluster.change_at_random(cluster.random.below(10));
      if (round % 4 == 3)
        for (size_t i = 0; i < 3; ++i) cluster.restart(i, cluster.versions[i]);
      ASSERT_NO_FATAL_FAILURE(cluster.check()) << "round " << round;
    }
  }
}

/// Leaves a follower so far behind that it needs a snapshot, and returns it.
size_t send_snapshot(Cluster& cluster, Version follower_version) {
  const size_t follower = (cluster.leader() + 1) % 3;
  cluster.machine(follower).crash(sim::Crash::power);
  cluster.change_at_random(100);
  cluster.restart(follower, follower_version);
  cluster.check();
  return follower;
}

TEST(Coordinator, TakesTheBlobOfALeaderThatHasNotReplacedIt) {
  Cluster cluster(std::vector(3, Version::released));
  const size_t follower = send_snapshot(cluster, Version::newest);
  EXPECT_NE(cluster.map(follower).name(), Bytes(4, '\0')) << "no snapshot has come";
}

TEST(Coordinator, SendsCopiesOfItsMap) {
  Cluster cluster(std::vector(3, Version::newest));
  cluster.mark(cluster.leader());
  EXPECT_TRUE(cluster.is_marked(send_snapshot(cluster, Version::newest)));
}

TEST(Coordinator, KeepsItsMapUntilABlobThatReplacesItIsDurable) {
  Cluster cluster(std::vector(3, Version::released));
  const size_t follower = send_snapshot(cluster, Version::newest);
  cluster.simulation.run_for(10s);
  cluster.mark(follower);
  cluster.machine(follower).crash(sim::Crash::power);
  cluster.change_at_random(100);
  cluster.restart(follower, Version::newest);
  cluster.wait([&] { return cluster.runs(follower) && cluster.node(follower).host.has_group(cluster.group); });
  ASSERT_TRUE(cluster.is_marked(follower));
  const Bytes named = group::stored_key(cluster.group, load_big_endian<uint32_t>(cluster.map(follower).name().data()),
                                        group::entry_kind, marker_key);
  const auto has_named_map = [&] { return cluster.node(follower).state().map().get(named)->has_value(); };
  cluster.wait([&] { return !cluster.is_marked(follower); });
  EXPECT_TRUE(has_named_map());
  cluster.wait([&] { return !has_named_map(); });
  cluster.restart(follower, Version::newest);
  cluster.check();
}

/// One node whose write-ahead log has a blob with the released bytes in it, and entries after the blob.
void fill_released(Cluster& cluster) {
  cluster.node(0).released.stored.restore(released_snapshot());
  cluster.model.restore(released_snapshot());
  while (cluster.node(0).host.counters().snapshots == 0) cluster.change_at_random(1);
  cluster.change_at_random(5);
}

TEST(Coordinator, ReplacesItsBlobWithoutAnyChange) {
  Cluster cluster({Version::released});
  fill_released(cluster);
  cluster.restart(0, Version::newest);
  cluster.simulation.run_for(10s);
  cluster.mark(0);
  cluster.restart(0, Version::newest);
  cluster.check();
  EXPECT_TRUE(cluster.is_marked(0));
}

TEST(Coordinator, MigratesAfterACrashAtAnyStep) {
  bool was_done = false;
  for (uint64_t steps = 0; !was_done; ++steps) {
    Cluster cluster({Version::released});
    fill_released(cluster);
    cluster.restart(0, Version::newest);
    const uint64_t crash_at = cluster.simulation.events_run() + steps;
    std::optional<Instant> done_at;
    cluster.wait([&] {
      const bool migrates = cluster.runs(0) && cluster.node(0).host.has_group(cluster.group) &&
                            cluster.node(0).host.raft(cluster.group).applied_index().value > 0 &&
                            cluster.node(0).host.counters().snapshots > 0;
      if (migrates && !done_at) done_at = cluster.simulation.now() + 200ms;
      return cluster.simulation.events_run() >= crash_at;
    });
    was_done = done_at && cluster.simulation.now() >= *done_at;
    if (was_done) cluster.mark(0);
    cluster.restart(0, Version::newest, steps % 4 == 0 ? sim::Crash::kill : sim::Crash::power);
    ASSERT_NO_FATAL_FAILURE(cluster.check()) << "after " << steps << " steps";
    if (was_done) EXPECT_TRUE(cluster.is_marked(0)) << "the last crash came before the end of the migration";
    RecordProperty("steps", static_cast<int>(steps));
  }
}

// Offsets.

kafka::Uuid create_topic(Cluster& cluster, const std::string& name, int32_t partitions) {
  const auto made = cluster.run(0, cluster.node(0).log->create({name, partitions, 1, {}}, cluster.soon(0)));
  return made.value()->id;
}

LogError commit(Cluster& cluster, const std::string& id, const std::string& topic = "t") {
  CommitRequest request;
  request.group_id = id;
  request.topics.push_back({topic, {{0, 7, -1, std::string(Coordinator::metadata_bytes_max, 'x')}}});
  return cluster.ask(cluster.coordinator(id).commit(std::move(request))).topics.at(0).partitions.at(0).error;
}

/// Stores offsets that count a little more than Coordinator::offsets_bytes_max.
void fill_group(Cluster& cluster, const std::string& id, kafka::Uuid topic) {
  for (int32_t partition = 1; partition <= 32; ++partition) {
    const int64_t now_ms = cluster.machine(0).clock().wall_now().us / 1000;
    cluster.change(GroupChange{id, now_ms, false, {}, {{topic, partition, 1, -1, std::string(1 << 20, 'x')}}}.encode());
  }
}

TEST(Coordinator, AFullGroupLeavesRoomForOthers) {
  Cluster cluster({Version::newest}, {.small = false});
  const kafka::Uuid topic = create_topic(cluster, "t", 1);
  EXPECT_EQ(commit(cluster, "other"), LogError::none);
  fill_group(cluster, "full", topic);
  EXPECT_EQ(commit(cluster, "other"), LogError::none);
  EXPECT_EQ(commit(cluster, "full"), LogError::offset_rejected);
}

TEST(Coordinator, AnswersNoOffsetsFromAStoreThatDropsChanges) {
  Cluster cluster({Version::newest}, {.small = false});
  create_topic(cluster, "t", 1);
  ASSERT_EQ(commit(cluster, "before"), LogError::none);
  auto& files = cluster.machine(0).disk().store();
  files.set_capacity(files.used_bytes());
  cluster.node(0).state().sync([](Status) {});
  cluster.wait([&] { return cluster.node(0).state().failure().has_value(); });
  files.set_capacity(UINT64_MAX);
  ASSERT_EQ(commit(cluster, "after"), LogError::none);
  const auto fetch = [&] { return cluster.ask(cluster.coordinator("after").offsets({"after", std::nullopt})); };
  EXPECT_EQ(fetch().error, LogError::not_coordinator);
  cluster.restart(0, Version::newest);
  EXPECT_EQ(fetch().topics.size(), 1u);
}

TEST(Coordinator, DeletesExpiredGroupsAndOffsetsOfDeletedTopics) {
  Cluster cluster({Version::newest}, {.small = false});
  const kafka::Uuid topic = create_topic(cluster, "t", 1);
  const int64_t now_ms = cluster.machine(0).clock().wall_now().us / 1000;
  const int64_t long_ago_ms = now_ms - Coordinator::kept_for / 1ms;
  constexpr int32_t count = 1200;  // several steps
  GroupChange mixed{"mixed", now_ms, false, {}, {{topic, 0, 1, -1, ""}}};
  for (int32_t i = 0; i < count; ++i) {
    cluster.change(
        GroupChange{std::to_string(i), i % 2 ? now_ms : long_ago_ms, false, {}, {{topic, 0, 1, -1, ""}}}.encode());
    mixed.offsets.push_back({{0, 0}, i, 1, -1, ""});
    mixed.offsets.push_back({{UINT64_MAX, 0}, i, 1, -1, ""});
  }
  cluster.change(mixed.encode());
  const StoredGroups stored(cluster.map(0));
  const auto list_and_wait = [&] {
    std::vector<ListedGroup> found;
    EXPECT_EQ(cluster.ask(cluster.coordinator("any").list(found)), LogError::none);
    EXPECT_EQ(found.size(), count / 2 + 1u);
    cluster.simulation.run_for(11min);
  };
  list_and_wait();
  EXPECT_EQ(stored.groups({}, SIZE_MAX)->size(), count / 2 + 1u);
  EXPECT_EQ(stored.offsets("mixed")->size(), mixed.offsets.size()) << "a new leader has read offsets";
  list_and_wait();
  EXPECT_EQ(stored.groups({}, SIZE_MAX)->size(), count / 2 + 1u);
  EXPECT_EQ(stored.offsets("mixed")->size(), 1u);
}

// Groups that the broker assigns.

MemberAnswer beat(Cluster& cluster, const std::string& id, const std::string& member, int32_t epoch = 0) {
  MemberHeartbeat request{.group_id = id, .member_id = member, .member_epoch = epoch, .rebalance_timeout_ms = 1000};
  request.topics = {{"t"}};
  return cluster.ask(cluster.coordinator(id).heartbeat(std::move(request), {}));
}

TEST(Coordinator, HasStoredWhatItTellsAMember) {
  Cluster cluster(std::vector(3, Version::newest));
  create_topic(cluster, "t", 3);
  cluster.simulation.run_for(1s);
  const MemberAnswer first = beat(cluster, "g", "a");
  ASSERT_EQ(first.assignment.value().size(), 3u);
  for (size_t i = 0; i < 3; ++i) cluster.restart(i, Version::newest);
  const MemberAnswer second = beat(cluster, "g", "a", first.member_epoch);
  EXPECT_EQ(second.member_epoch, first.member_epoch);
  EXPECT_EQ(second.assignment, first.assignment);
  EXPECT_EQ(cluster.ask(cluster.coordinator("g").erase("g")), LogError::group_not_empty);
  const GroupMemory& memory = cluster.node(cluster.leader()).log->group_memory();
  EXPECT_GT(memory.used_bytes, 0u);
  cluster.simulation.run_for(GroupSettings::of({}).session + 1s);
  EXPECT_EQ(memory.used_bytes, 0u);
  EXPECT_EQ(cluster.ask(cluster.coordinator("g").describe("g")).state, "Dead");
}

TEST(Coordinator, TellsATransactionOfAStaleEpochInWordsThatProducersKnow) {
  Cluster cluster({Version::newest});
  create_topic(cluster, "t", 1);
  const int32_t epoch = beat(cluster, "g", "a").member_epoch;
  const Coordinator::InTransaction in{.producer = 1, .admit = [] { return finished<Answer<int64_t>>(1); }};
  const auto commit_as = [&](int32_t claimed, const Coordinator::InTransaction* within) {
    CommitRequest request{{"g", claimed, "a", {}}, {{"t", {{.offset = 5}}}}, within == nullptr};
    return cluster.ask(cluster.coordinator("g").commit(std::move(request), within)).topics.at(0).partitions.at(0).error;
  };
  EXPECT_EQ(commit_as(epoch + 1, nullptr), LogError::stale_member_epoch);
  EXPECT_EQ(commit_as(epoch + 1, &in), LogError::wrong_generation);
  EXPECT_EQ(commit_as(epoch, &in), LogError::none);
}

TEST(Coordinator, CountsAssignedPartitionsAgainstTheMemoryOfMembers) {
  Cluster cluster({Version::newest}, {.memory_bytes = 3 * 20'000});
  create_topic(cluster, "t", 100);
  EXPECT_EQ(beat(cluster, "first", "a").error, LogError::none);
  EXPECT_EQ(beat(cluster, "second", "a").error, LogError::group_full);
}

// Memory.

/// Its members have the sizes of Java's consumers that read one topic.
struct Consumers {
  Cluster& cluster;
  std::string id;
  size_t count = 3;
  size_t subscription_bytes = 40, assignment_bytes = 50;
  std::vector<JoinAnswer> members{};

  /// All join, or join again, and the leader assigns. Returns the first error.
  LogError rebalance() {
    members.resize(count);
    std::vector<Task<JoinAnswer>> joins;
    for (size_t i = 0; i < count; ++i) joins.push_back(join(i));
    members = cluster.run_all(cluster.leader(), std::move(joins));
    SyncRequest request;
    request.group_id = id;
    for (const JoinAnswer& member : members) {
      if (member.error != LogError::none) return member.error;
      request.assignments.push_back({member.member_id, {Bytes(assignment_bytes, 'a')}});
    }
    request.generation_id = members[0].generation_id;
    request.member_id = members[0].leader;
    return cluster.ask(cluster.coordinator(id).sync(std::move(request))).error;
  }

  Task<JoinAnswer> join(size_t i) {
    JoinRequest request;
    request.group_id = id;
    request.member_id = members[i].member_id;
    request.session_timeout_ms = request.rebalance_timeout_ms = ConsumerGroup::longest_session / 1ms;
    request.protocol_type = "consumer";
    for (const char* name : {"range", "cooperative-sticky"})
      request.protocols.push_back({name, {Bytes(subscription_bytes, 's')}});
    ConsumerGroup::Joining by;
    by.client_id = fmt::format("consumer-{}-1", id);
    by.new_id = fmt::format("{}-{:022}", by.client_id, i);
    by.client_host = "/10.100.100.100";
    return cluster.coordinator(id).join(std::move(request), std::move(by));
  }
};

/// Returns how many were admitted.
size_t add_groups(Cluster& cluster, size_t most) {
  for (size_t i = 0; i < most; ++i) {
    const LogError error = Consumers{cluster, fmt::format("billing-{:04}", i)}.rebalance();
    if (error == LogError::none) continue;
    EXPECT_EQ(error, LogError::group_full);
    return i;
  }
  return most;
}

TEST(Coordinator, AllOfANodeShareOneLimitForMembers) {
  Cluster cluster({Version::newest}, {.coordinators = Coordinator::count, .small = false});
  const GroupMemory& memory = cluster.node(0).log->group_memory();
  Consumers first{cluster, "first"};
  ASSERT_EQ(first.rebalance(), LogError::none);
  const size_t admitted = add_groups(cluster, 2000);
  RecordProperty("admitted", static_cast<int>(admitted));
  EXPECT_GE(admitted, 1000u);
  EXPECT_LT(admitted, 2000u);
  EXPECT_LE(memory.used_bytes, memory.bytes_max);
  first.assignment_bytes *= 2;
  EXPECT_EQ(first.rebalance(), LogError::none);
  cluster.simulation.run_for(2 * ConsumerGroup::longest_session + 1min);
  EXPECT_EQ(memory.used_bytes, 0u);
}

TEST(Coordinator, AdmitsTwoThousandOrdinaryGroupsInEightMebibytes) {
  Cluster cluster({Version::newest}, {.coordinators = Coordinator::count, .memory_bytes = 24 << 20, .small = false});
  ASSERT_EQ(cluster.node(0).log->group_memory().bytes_max, 8u << 20);
  EXPECT_EQ(add_groups(cluster, 2000), 2000u);
  RecordProperty("used_bytes", static_cast<int>(cluster.node(0).log->group_memory().used_bytes));
}

TEST(Coordinator, AdmitsTheLargestGroupIfItIsAlone) {
  Cluster cluster({Version::newest}, {.coordinators = Coordinator::count, .small = false});
  Consumers largest{cluster, "largest", ConsumerGroup::members_max, 1500, 1170};
  ASSERT_EQ(largest.rebalance(), LogError::none);
  EXPECT_GT(cluster.node(0).log->group_memory().used_bytes, cluster.node(0).log->group_memory().bytes_max);
  EXPECT_EQ(add_groups(cluster, 1), 0u);
}

TEST(Coordinator, ANewLeaderKeepsMembersBeyondItsLimit) {
  Cluster cluster(std::vector(3, Version::newest), {.memory_bytes = 3000});
  Consumers consumers{cluster, "kept"};
  ASSERT_EQ(consumers.rebalance(), LogError::none);
  Generation other{1, "consumer", "range", "m", {{}}};
  other.members[0].session_ms = ConsumerGroup::longest_session / 1ms;
  cluster.change(GroupChange{"other", 1, false, {other}, {}}.encode());
  const size_t before = cluster.leader();
  for (size_t i = 0; i < 3; ++i) cluster.node(i).host.hand_over();
  cluster.wait([&] { return cluster.node(before).log->group_memory().used_bytes == 0; });
  cluster.simulation.run_for(10s);
  EXPECT_EQ(consumers.rebalance(), LogError::none);
  EXPECT_EQ(cluster.ask(cluster.coordinator("other").describe("other")).members.size(), 1u);
  EXPECT_EQ(add_groups(cluster, 1), 0u);
}

}  // namespace coordinator_test
}  // namespace asterism::log
