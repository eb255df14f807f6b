#include "services/tables/coordinator/simulated_replicas.h"

#include <algorithm>

#include "engine/cluster/tokens.h"
#include "services/tables/defects.h"

namespace asterism::tables {
namespace {

/// Outlives the member, whose write-ahead log calls the replica.
struct StoredRows {
  std::unique_ptr<KeyValueStore> store;
  std::optional<Replica> replica;
};

struct ReplicaProcess final : StoredRows, TestMember {
  std::optional<SimulatedServices> services;

  ReplicaProcess(sim::Machine& m, uint32_t founders, const Defects& planted)
      : TestMember(m, {.count = founders}, {{.tokens_per_node = 8, .defects = planted}}) {
    boot(run());
  }
  ~ReplicaProcess() override { halt(); }

  Task<Status> run() {
    KeyValueStore::Options rows;
    rows.background_compaction = false;
    rows.merge = merge_function();
    rows.supersedes = version_supersedes;
    CO_TRY(store, co_await KeyValueStore::open(machine.disk(), rows));
    replica.emplace(ReplicaOptions{.defects = options.defects}, machine.executor(), *store, Log());
    const auto replay = [this](const Record& record) { return replica->replay(record); };
    CO_TRY_STATUS(co_await open({{replica_owner, replay}}));
    CO_TRY_STATUS(co_await replica->start(wal()));
    services.emplace(*this, *replica);
    CO_TRY_STATUS(start(seeds()));
    if (seeds().founders) CO_TRY_STATUS(co_await metadata.barrier(machine.executor().now() + 30s));
    CO_TRY_STATUS(services->hints.start());
    CO_TRY_STATUS(services->service.start());
    co_return services->coordinator.start();
  }
};

}  // namespace

SimulatedReplicas::SimulatedReplicas(uint64_t seed, std::optional<Defect> defect, uint32_t members)
    : simulation(seed), founders_(members) {
  Defects defects;
  if (defect) defects.plant(*defect);
  for (uint32_t i = 0; i < machines; ++i) simulation.add_machine({});
  set_defects(defects);
  for (uint32_t i = 0; i < machines; ++i) machine(i).start();
  run_until_quiet();
  propose(ClusterState::section_name, ClusterState::raise_level_command(newest_feature_level));
  Keyspace keyspace;
  keyspace.name = "ks";
  keyspace.replication = {{"class", "SimpleStrategy"}, {"replication_factor", std::to_string(members)}};
  propose(Schema::section_name, Schema::create_keyspace(keyspace));
  Table table;
  table.keyspace = "ks";
  table.name = "t";
  table.id = Bytes(16, 'i');
  table.columns = {{0, "k", *DataType::parse("text"), ColumnKind::partition_key, 0, false},
                   {0, "v", *DataType::parse("text"), ColumnKind::regular, 0, false}};
  propose(Schema::section_name, Schema::create_table(table));
}

void SimulatedReplicas::add_third(size_t tokens) {
  NodeInfo added = node(2).member.info(2);
  added.host_id = Bytes(16, 2);
  added.tokens = joining_tokens(node(0).cluster.ring(), added.place, tokens, {2});
  propose(ClusterState::section_name, ClusterState::change_members_command({.comes = {{added}}}));
  const auto knows = [&] {
    return !ready(2) || (node(2).cluster.node(added.id) != nullptr && node(0).member.liveness.up(added.id));
  };
  EXPECT_TRUE(simulation.run_until(knows, 10s));
}

void SimulatedReplicas::start_movers() {
  for (uint32_t i = 0; i < machines; ++i) node(i).mover.start();
}

std::string SimulatedReplicas::key_that_moves() {
  for (int i = 0;; ++i) {
    std::string key = fmt::format("moves{}", i);
    const Shard* shard = node(0).cluster.find("ks", token(key));
    if (shard->moving() && std::ranges::find(shard->target, NodeId{1}) == shard->target.end()) return key;
  }
}

SimulatedServices& SimulatedReplicas::node(size_t i) {
  return *static_cast<ReplicaProcess&>(*machine(i).process()).services;
}

bool SimulatedReplicas::ready(size_t i) {
  return machine(i).running() && machine(i).process() && static_cast<ReplicaProcess&>(*machine(i).process()).ready;
}

void SimulatedReplicas::set_defects(Defects defects) {
  for (uint32_t i = 0; i < machines; ++i)
    machine(i).set_process(
        [this, defects](sim::Machine& m) { return std::make_unique<ReplicaProcess>(m, founders_, defects); });
}

void SimulatedReplicas::run_until_quiet() {
  ASSERT_TRUE(simulation.run_until([&] { return ready(0) && ready(1) && ready(2); }, 60s));
  simulation.run_for(2s);
}

void SimulatedReplicas::down(size_t i) {
  machine(i).crash(sim::Crash::kill);
  simulation.run_for(5s);
}

void SimulatedReplicas::up(size_t i) {
  machine(i).start();
  run_until_quiet();
}

void SimulatedReplicas::propose(const std::string& section, Bytes command) {
  auto outcome = run(0, node(0).metadata.propose(section, std::move(command), machine(0).executor().now() + 10s));
  ASSERT_TRUE(outcome) << outcome.error().to_string();
  simulation.run_for(200ms);
}

int64_t SimulatedReplicas::token(const std::string& key) {
  return static_cast<int64_t>(std::hash<std::string>{}(key) * 0x9e3779b97f4a7c15);
}

Served<void> SimulatedReplicas::write(size_t at, const std::string& key, const std::string& value, Consistency level,
                                      Duration timeout) {
  SimulatedServices& n = node(at);
  TablePtr table = n.schema.table("ks", "t");
  Mutation mutation(table->number, token(key), key);
  Row row;
  const int64_t stamp = clock++;
  if (value.empty()) {
    row.deletion = {stamp, stamp};
  } else {
    Cell cell;
    cell.column = 2;
    cell.timestamp_us = stamp;
    cell.value = value;
    row.cells.push_back(cell);
  }
  mutation.add_row("", row);
  return run(at, n.coordinator.write(table, std::move(mutation), level, machine(at).executor().now() + timeout));
}

Served<std::string> SimulatedReplicas::read(size_t at, const std::string& key, Consistency level, Duration timeout) {
  SimulatedServices& n = node(at);
  TablePtr table = n.schema.table("ks", "t");
  ReadCommand command;
  command.table = table->number;
  command.token = token(key);
  command.partition_key = key;
  command.slices = {{}};
  command.whole_keys = true;
  auto page = run(at, n.coordinator.read(table, command, level, machine(at).executor().now() + timeout));
  if (!page) return std::unexpected(page.error());
  if (page->partitions.empty() || page->partitions[0].rows.empty()) return "";
  Row row;
  EXPECT_TRUE(page->partitions[0].read(page->partitions[0].rows[0], row));
  return std::string(row.cells.at(0).value);
}

std::map<Bytes, Bytes> SimulatedReplicas::stored(size_t at) {
  std::map<Bytes, Bytes> all;
  auto it = node(at).replica.iterate({token_key(16, INT64_MIN), {}, false});
  for (it.seek_first(); it.valid(); it.next()) all[Bytes(it.key())] = Bytes(it.value());
  return all;
}

std::map<Bytes, Bytes> SimulatedReplicas::rows_of(size_t at, const std::string& key) {
  const Bytes prefix = partition_prefix(16, token(key), key);
  auto rows = stored(at);
  std::erase_if(rows, [&](const auto& entry) { return !entry.first.starts_with(prefix); });
  return rows;
}

DivergedReplicas::DivergedReplicas(std::optional<Defect> more) : SimulatedReplicas(3, defect::drop_hint) {
  EXPECT_TRUE(write(0, "old", "1", Consistency::all));
  EXPECT_TRUE(write(0, "gone", "1", Consistency::all));
  down(2);
  EXPECT_TRUE(write(0, "old", "2", Consistency::quorum));
  EXPECT_TRUE(write(0, "gone", "", Consistency::quorum));
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(write(0, fmt::format("n{}", i), "v", Consistency::quorum));
  Defects defects;
  defects.plant(defect::drop_hint);
  if (more) defects.plant(*more);
  set_defects(defects);
  for (uint32_t i = 0; i < machines; ++i) {
    if (i < 2) machine(i).crash(sim::Crash::kill);
    machine(i).start();
  }
  run_until_quiet();
  EXPECT_FALSE(equal());
}

}  // namespace asterism::tables
