// What a node deletes after a restart: nothing that it merely does not know yet, and all that was dropped.
#include <gtest/gtest.h>

#include "services/log/records/record_batch.h"
#include "services/log/topics.h"
#include "simulator/cluster.h"
#include "simulator/tables_of.h"

namespace asterism::simulation {
namespace restarts_test {

using namespace tables;
using log::Topic;
using log::Topics;

struct Rig {
  sim::Simulation simulation;
  Verdict verdict;
  JournalChecker checker{verdict};
  SimulatedCluster cluster;

  static ClusterShape shape(std::optional<Defect> planted) {
    ClusterShape out;
    out.tuning.background_compaction = false;
    out.tuning.tokens_per_node = 1;
    if (planted) out.tuning.defects.plant(*planted);
    return out;
  }
  explicit Rig(uint64_t seed, std::optional<Defect> planted = {})
      : simulation(seed), cluster(simulation, shape(planted), checker) {
    serve();
  }

  void serve() {
    EXPECT_TRUE(simulation.run_until([&] { return cluster.all_serving(); }, 120s));
    simulation.run_for(3s);
  }
  void restart_all() {
    for (size_t node = 0; node < 3; ++node) cluster.node_machine(node).crash(sim::Crash::kill);
    for (size_t node = 0; node < 3; ++node) cluster.node_machine(node).start();
    serve();
  }
  template <class T>
  std::shared_ptr<std::optional<T>> begin(size_t node, Task<T> task) {
    auto out = std::make_shared<std::optional<T>>();
    cluster.process(node)->spawn([](Task<T> inner, std::shared_ptr<std::optional<T>> into) -> Task<void> {
      into->emplace(co_await std::move(inner));
    }(std::move(task), out));
    return out;
  }
  template <class T>
  T run(size_t node, Task<T> task) {
    const auto out = begin(node, std::move(task));
    EXPECT_TRUE(simulation.run_until([&] { return out->has_value(); }, 60s));
    return std::move(**out);
  }
  Instant soon(size_t node) { return cluster.node_machine(node).executor().now() + 20s; }
  void propose(const char* section, Bytes command) {
    auto done = run(0, cluster.serving(0)->metadata().propose(section, std::move(command), soon(0)));
    ASSERT_TRUE(done) << done.error().to_string();
  }

  void make_keyspace() {
    Keyspace keyspace;
    keyspace.name = "ks";
    keyspace.replication = {{"class", "SimpleStrategy"}, {"replication_factor", "3"}};
    propose(Schema::section_name, Schema::create_keyspace(keyspace));
  }
  void make_table(const std::string& name) {
    Table table;
    table.keyspace = "ks";
    table.name = name;
    table.id = Bytes(16, 'i');
    table.columns = {{0, "k", *DataType::parse("text"), ColumnKind::partition_key, 0, false}};
    propose(Schema::section_name, Schema::create_table(table));
  }
  TablePtr table(const std::string& name) { return tables_of(*cluster.serving(0)).schema.table("ks", name); }
  void write(const std::string& name) {
    Mutation mutation(table(name)->number, 7, "key");
    Row row;
    row.has_marker = true;
    row.marker.timestamp_us = 1;
    mutation.add_row("", row);
    ASSERT_TRUE(run(
        0,
        tables_of(*cluster.serving(0)).coordinator.write(table(name), std::move(mutation), Consistency::all, soon(0))));
  }
  /// On how many nodes the row is stored that write() made in the table with this number.
  size_t copies(uint32_t number) {
    size_t found = 0;
    for (size_t node = 0; node < 3; ++node)
      found += tables_of(*cluster.serving(node)).replica.get(partition_prefix(number, 7, "key") + '\x02')->has_value()
                   ? 1u
                   : 0u;
    return found;
  }
};

TEST(Restarts, KeepTheRowsOfTablesThatWereMadeAfterADrop) {
  Rig rig(1);
  rig.make_keyspace();
  rig.make_table("old");
  rig.make_table("cut");
  rig.write("old");
  rig.write("cut");
  const uint32_t old = rig.table("old")->number, cut = rig.table("cut")->number;
  rig.propose(Schema::section_name, Schema::drop_table("ks", "old"));
  rig.propose(Schema::section_name, Schema::truncate("ks", "cut"));
  rig.make_table("fresh");
  rig.write("cut");
  rig.write("fresh");
  for (int restart = 0; restart < 2; ++restart) {
    rig.restart_all();
    EXPECT_EQ(rig.copies(rig.table("fresh")->number), 3u);
    EXPECT_EQ(rig.copies(rig.table("cut")->number), 3u);
    EXPECT_EQ(rig.copies(old), 0u);
    EXPECT_EQ(rig.copies(cut), 0u);
  }
}

TEST(Restarts, RemoveTheRowsOfATableThatWasDroppedJustBeforeAKill) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    Rig rig(seed);
    rig.make_keyspace();
    rig.make_table("t");
    rig.write("t");
    const uint32_t number = rig.table("t")->number;
    rig.propose(Schema::section_name, Schema::drop_table("ks", "t"));
    rig.restart_all();
    EXPECT_EQ(rig.copies(number), 0u) << seed;
  }
}

struct Place {
  ShardId group;
  size_t node = 0;
};

/// A topic with one replica and one batch of records. Its node is not the leader of the metadata log; it applies the
/// entry that made the topic and hears nothing more, so it has not stored that the entry is committed.
Place make_topic(Rig& rig) {
  Topic topic;
  topic.name = "first";  // which the leader gets
  topic.id = {1, 1};
  topic.copies = 1;
  rig.propose(Topics::section_name, Topics::create(topic, 1));
  topic.name = "t";
  topic.id = {1, 2};
  const auto made = rig.begin(
      0, rig.cluster.serving(0)->metadata().propose(Topics::section_name, Topics::create(topic, 1), rig.soon(0)));
  std::optional<Place> found;
  const auto leads = [&] {
    for (size_t node = 0; node < 3 && !found; ++node)
      for (const auto& [id, group] : rig.cluster.serving(node)->cluster().groups().all())
        if (group.scope == topic.scope() && rig.cluster.serving(node)->raft_host().is_leader(id)) found = {id, node};
    return found.has_value();
  };
  EXPECT_TRUE(rig.simulation.run_until(leads, 10s));
  const auto holder = static_cast<uint32_t>(found->node);
  const uint32_t leader = rig.cluster.serving(holder)->metadata().leader().value - 1;
  EXPECT_NE(holder, leader);
  rig.simulation.network().clog(holder, leader, 1s);
  rig.simulation.network().clog(leader, holder, 1s);
  EXPECT_TRUE(
      rig.run(found->node,
              rig.cluster.serving(found->node)->raft_host().propose(found->group, kafka::write_batch({{}, {}, {}}))));
  return *found;
}

/// Whether a partition is whole after its node was killed and then started some seconds before the others.
bool keeps_partition(uint64_t seed, std::optional<Defect> planted = {}) {
  Rig rig(seed, planted);
  const auto [group, holder] = make_topic(rig);
  const group::LogIndex end = rig.cluster.serving(holder)->raft_host().raft(group).last_index();
  for (size_t node = 0; node < 3; ++node) rig.cluster.node_machine(node).crash(sim::Crash::kill);
  rig.cluster.node_machine(holder).start();
  rig.simulation.run_for(8s);
  for (size_t node = 0; node < 3; ++node)
    if (node != holder) rig.cluster.node_machine(node).start();
  rig.serve();
  const raft::Host& host = rig.cluster.serving(holder)->raft_host();
  return host.has_group(group) && host.raft(group).last_index() >= end;
}

TEST(Restarts, ANodeThatStartsAloneKeepsPartitionsThatItsMetadataDoesNotNameYet) {
  size_t lost = 0;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    EXPECT_TRUE(keeps_partition(seed)) << seed;
    lost += !keeps_partition(seed, defect::end_unknown_groups);
  }
  EXPECT_GT(lost, 0u) << "the planted bug is not found";
}

TEST(Restarts, FilesOfATopicThatWasDeletedMeanwhileGo) {
  Rig rig(1);
  const auto [group, holder] = make_topic(rig);
  const std::string folder = fmt::format("log/{}", group);
  sim::SimDisk& disk = rig.cluster.node_machine(holder).disk();
  const auto has_files = [&] {
    const auto files = disk.store().list(folder);
    return files && !files->empty();
  };
  ASSERT_TRUE(rig.simulation.run_until(has_files, 60s));
  rig.cluster.node_machine(holder).crash(sim::Crash::kill);
  const size_t other = (holder + 1) % 3;
  rig.simulation.run_for(5s);
  auto dropped = rig.run(
      other, rig.cluster.serving(other)->metadata().propose(Topics::section_name, Topics::drop("t"), rig.soon(other)));
  ASSERT_TRUE(dropped);
  rig.cluster.node_machine(holder).start();
  rig.serve();
  EXPECT_FALSE(has_files());
}

}  // namespace restarts_test
}  // namespace asterism::simulation
