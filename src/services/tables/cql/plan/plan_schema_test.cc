// Definitions of keyspaces and tables: what is refused, and what becomes of the rest. The answers are those of Apache
// Cassandra 5.0.
#include "services/tables/cql/plan/plan_schema.h"

#include <gmock/gmock.h>

#include "services/tables/cql/execute_test.h"

namespace asterism::cql::testing {
namespace plan_schema_test {

using tables::Replication;
using ::testing::HasSubstr;
using wire::CqlErrorCode;

class Definitions : public Fixture {
 protected:
  Definitions() {
    std::vector<NodeInfo> nodes;
    for (uint32_t i = 1; i <= 3; ++i) {
      NodeInfo node;
      node.id = NodeId{i};
      node.place = {i == 3 ? "west" : "east", "rack1"};
      nodes.push_back(node);
    }
    EXPECT_TRUE(cluster_.apply(1, ClusterState::bootstrap_command(nodes, 4)));
  }
  /// Of the keyspace made so.
  Replication replication(const std::string& wanted) {
    run("DROP KEYSPACE IF EXISTS made");
    EXPECT_EQ(run("CREATE KEYSPACE made WITH replication = " + wanted), "applied") << wanted;
    const auto* made = schema_.keyspace("made");
    return made != nullptr ? made->replication : Replication();
  }
  Replication altered(const std::string& wanted) {
    QueryOptions options;
    options.deadline = clock_.now() + 1s;  // too short to wait for the new replicas, which nothing fills here
    EXPECT_EQ(run("ALTER KEYSPACE made WITH replication = " + wanted, options), "applied") << wanted;
    return schema_.keyspace("made")->replication;
  }
  void expect_refused(const std::string& statement, CqlErrorCode code, const std::string& words) {
    const auto error = error_of(statement);
    EXPECT_EQ(error.code, code) << statement;
    EXPECT_THAT(error.message, HasSubstr(words)) << statement;
  }
};

Replication topology(Replication factors) {
  factors["class"] = "NetworkTopologyStrategy";
  return factors;
}

TEST_F(Definitions, AKeyspaceHasReplicasWhateverIsLeftOut) {
  const Replication one{{"class", "SimpleStrategy"}, {"replication_factor", "1"}};
  EXPECT_EQ(replication("{'class': 'SimpleStrategy'}"), one);
  EXPECT_EQ(replication("{'class': 'org.apache.cassandra.locator.SimpleStrategy', 'replication_factor': 1}"), one);
  EXPECT_EQ(replication("{'class': 'NetworkTopologyStrategy'}"), topology({{"east", "1"}, {"west", "1"}}));
  EXPECT_EQ(replication("{'class': 'NetworkTopologyStrategy', 'replication_factor': 3}"),
            topology({{"east", "3"}, {"west", "3"}}));
  EXPECT_EQ(replication("{'class': 'NetworkTopologyStrategy', 'replication_factor': 3, 'west': 0}"),
            topology({{"east", "3"}}));
  EXPECT_EQ(replication("{'class': 'NetworkTopologyStrategy', 'east': 2}"), topology({{"east", "2"}}));
  EXPECT_EQ(altered("{'class': 'NetworkTopologyStrategy'}"), topology({{"east", "2"}, {"west", "1"}}));
  EXPECT_EQ(altered("{'class': 'SimpleStrategy', 'replication_factor': 3}").at("replication_factor"), "3");
  EXPECT_EQ(altered("{'class': 'SimpleStrategy'}").at("replication_factor"), "3");
  EXPECT_EQ(altered("{'class': 'NetworkTopologyStrategy'}"), topology({{"east", "3"}, {"west", "3"}}));
}

TEST_F(Definitions, KeyspacesThatNobodyCouldUseAreRefused) {
  run("CREATE KEYSPACE there WITH replication = {'class': 'SimpleStrategy'}");
  const std::tuple<std::string, CqlErrorCode, std::string> cases[] = {
      {"{'class': 'NetworkTopologyStrategy', 'nope': 3}", CqlErrorCode::config_error, "{nope}"},
      {"{'class': 'NetworkTopologyStrategy', 'east': 1, 'nope': 3}", CqlErrorCode::config_error, "east, west"},
      {"{'class': 'NetworkTopologyStrategy', 'east': 0}", CqlErrorCode::config_error, "at least one datacenter"},
      {"{'class': 'NetworkTopologyStrategy', 'east': -1}", CqlErrorCode::config_error, "-1"},
      {"{'class': 'NetworkTopologyStrategy', 'east': 'many'}", CqlErrorCode::config_error, "many"},
      {"{'class': 'SimpleStrategy', 'replication_factor': 0}", CqlErrorCode::config_error, "0"},
      {"{'class': 'SimpleStrategy', 'east': 1}", CqlErrorCode::config_error, "east"},
      {"{'class': 'NoStrategy'}", CqlErrorCode::config_error, "NoStrategy"},
      {"{'class': 'my.SimpleStrategy'}", CqlErrorCode::config_error, "my.SimpleStrategy"},
      {"{'replication_factor': 1}", CqlErrorCode::config_error, "class"},
      {"{}", CqlErrorCode::config_error, "class"},
      {"'SimpleStrategy'", CqlErrorCode::syntax_error, "replication"},
      {"{'class': 'SimpleStrategy', 'class': 'SimpleStrategy'}", CqlErrorCode::syntax_error, "class"},
      {"{'class': 'SimpleStrategy'} AND durable_writes = 'maybe'", CqlErrorCode::syntax_error, "maybe"},
      {"{'class': 'SimpleStrategy'} AND nope = 1", CqlErrorCode::syntax_error, "nope"},
  };
  for (const auto& [options, code, words] : cases) {
    expect_refused("CREATE KEYSPACE k WITH replication = " + options, code, words);
    expect_refused("ALTER KEYSPACE there WITH replication = " + options, code, words);
  }
  EXPECT_EQ(schema_.keyspace("k"), nullptr);
}

TEST_F(Definitions, WhatExistsNeedNotBeDescribedWell) {
  run("CREATE TABLE t (k int PRIMARY KEY)");
  EXPECT_EQ(run("CREATE KEYSPACE IF NOT EXISTS ks WITH replication = {'class': 'NetworkTopologyStrategy', 'nope': 1}"),
            "ok");
  EXPECT_EQ(run("CREATE TABLE IF NOT EXISTS t (k int PRIMARY KEY) WITH min_index_interval = 0"), "ok");
  expect_refused("CREATE KEYSPACE IF NOT EXISTS ks WITH nope = 1", CqlErrorCode::syntax_error, "nope");
}

TEST_F(Definitions, WhatAnEarlierReleaseStoredStays) {
  // Such a keyspace could be made once.
  tables::Keyspace old;
  old.name = "old";
  old.replication = topology({{"gone", "3"}});
  ASSERT_TRUE(schema_.apply(1000, tables::Schema::create_keyspace(old)));
  EXPECT_EQ(run("ALTER KEYSPACE old WITH durable_writes = false"), "applied");
  EXPECT_EQ(run("CREATE TABLE old.t (k int PRIMARY KEY)"), "applied");
  tables::AlterTableCommand options{"old", "t", {}, {}, 0, {}, {{"min_index_interval", "0"}, {"caching", "{}"}}};
  ASSERT_TRUE(schema_.apply(1001, tables::Schema::alter_table(options)));
  EXPECT_EQ(run("ALTER TABLE old.t WITH comment = 'x'"), "applied");
  ClusterState cluster;
  tables::Schema opened(cluster);
  ASSERT_TRUE(opened.restore(schema_.snapshot()));
  EXPECT_EQ(opened.keyspace("old")->replication, old.replication);
  EXPECT_EQ(opened.table("old", "t")->options.at("min_index_interval"), "0");
}

TEST_F(Definitions, ClusteringOrderOfTheFirstColumnsIsEnough) {
  EXPECT_EQ(run("CREATE TABLE c (a int, b int, c int, PRIMARY KEY (a, b, c)) WITH CLUSTERING ORDER BY (b DESC)"),
            "applied");
  for (int i = 0; i < 4; ++i) run(fmt::format("INSERT INTO c (a, b, c) VALUES (1, {}, {})", i / 2, i % 2));
  EXPECT_EQ(run("SELECT b, c FROM c"), "1|0\n1|1\n0|0\n0|1\n");
  const auto refused = [&](const std::string& order, const std::string& words) {
    expect_refused("CREATE TABLE d (a int, b int, c int, PRIMARY KEY (a, b, c)) WITH CLUSTERING ORDER BY " + order,
                   CqlErrorCode::invalid, words);
  };
  refused("(c DESC)", "Missing CLUSTERING ORDER for column b");
  refused("(c DESC, b ASC)", "b must appear before c");
  refused("(b DESC, a ASC)", "[a] are not clustering columns");
  refused("(b DESC, b ASC)", "Duplicate column 'b'");
}

TEST_F(Definitions, TableOptionsAreThoseOfCassandra) {
  run("CREATE TABLE there (k int PRIMARY KEY)");
  const std::tuple<std::string, CqlErrorCode, std::string> cases[] = {
      {"compaction = {'class': 'Nope'}", CqlErrorCode::config_error, "compaction.Nope"},
      {"compaction = {'min_threshold': 4}", CqlErrorCode::config_error, "class"},
      {"compaction = 'LeveledCompactionStrategy'", CqlErrorCode::syntax_error, "compaction"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'nope': 1}", CqlErrorCode::config_error, "nope"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'min_threshold': 1}", CqlErrorCode::config_error, "'1'"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'min_threshold': 40}", CqlErrorCode::config_error, "40"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'enabled': 'x'}", CqlErrorCode::config_error, "'x'"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'bucket_low': 5}", CqlErrorCode::config_error, "5"},
      {"compaction = {'class': 'SizeTieredCompactionStrategy', 'sstable_size_in_mb': 5}", CqlErrorCode::config_error,
       "sstable_size_in_mb"},
      {"compaction = {'class': 'LeveledCompactionStrategy', 'sstable_size_in_mb': 0}", CqlErrorCode::config_error,
       "'0'"},
      {"compaction = {'class': 'TimeWindowCompactionStrategy', 'compaction_window_unit': 'WEEKS'}",
       CqlErrorCode::config_error, "WEEKS"},
      {"compaction = {'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'X4'}", CqlErrorCode::config_error,
       "X4"},
      {"compression = {'class': 'NopeCompressor'}", CqlErrorCode::config_error, "NopeCompressor"},
      {"compression = {'chunk_length_in_kb': 4}", CqlErrorCode::config_error, "class"},
      {"compression = {'class': 'LZ4Compressor', 'chunk_length_in_kb': 3}", CqlErrorCode::config_error, "3"},
      {"compression = {'class': 'LZ4Compressor', 'nope': 3}", CqlErrorCode::config_error, "nope"},
      {"compression = {'class': 'LZ4Compressor', 'enabled': false}", CqlErrorCode::config_error, "enabled"},
      {"caching = {'keys': 'nope'}", CqlErrorCode::config_error, "'nope'"},
      {"caching = {'rows_per_partition': -1}", CqlErrorCode::config_error, "'-1'"},
      {"caching = {'rows': 1}", CqlErrorCode::config_error, "rows"},
      {"min_index_interval = 0", CqlErrorCode::config_error, "0"},
      {"min_index_interval = 4000", CqlErrorCode::config_error, "4000"},
      {"max_index_interval = 10", CqlErrorCode::config_error, "10"},
      {"bloom_filter_fp_chance = 0", CqlErrorCode::config_error, "0"},
      {"bloom_filter_fp_chance = 1.5", CqlErrorCode::config_error, "1.5"},
      {"crc_check_chance = 2", CqlErrorCode::config_error, "2"},
      {"gc_grace_seconds = -1", CqlErrorCode::config_error, "-1"},
      {"gc_grace_seconds = 'x'", CqlErrorCode::syntax_error, "x"},
      {"gc_grace_seconds = 99999999999", CqlErrorCode::syntax_error, "99999999999"},
      {"default_time_to_live = 630720001", CqlErrorCode::config_error, "630720001"},
      {"memtable_flush_period_in_ms = -1", CqlErrorCode::config_error, "-1"},
      {"speculative_retry = 'sometimes'", CqlErrorCode::config_error, "sometimes"},
      {"speculative_retry = '100p'", CqlErrorCode::config_error, "100p"},
      {"additional_write_policy = 'MIN(99p,98p)'", CqlErrorCode::config_error, "98p"},
      {"read_repair = 'ALWAYS'", CqlErrorCode::config_error, "ALWAYS"},
      {"cdc = 'maybe'", CqlErrorCode::syntax_error, "maybe"},
      {"comment = {'a': 'b'}", CqlErrorCode::syntax_error, "comment"},
      {"nope = 1", CqlErrorCode::syntax_error, "nope"},
      {"comment = 'a' AND comment = 'b'", CqlErrorCode::syntax_error, "comment"},
  };
  for (const auto& [option, code, words] : cases) {
    expect_refused("CREATE TABLE t (k int PRIMARY KEY) WITH " + option, code, words);
    expect_refused("ALTER TABLE there WITH " + option, code, words);
  }
  for (const char* option :
       {"compaction = {'class': 'LeveledCompactionStrategy', 'sstable_size_in_mb': '160', 'enabled': 'TRUE'}",
        "compaction = {'class': 'TimeWindowCompactionStrategy', 'compaction_window_size': 1, 'min_threshold': 2}",
        "compaction = {'class': 'UnifiedCompactionStrategy', 'scaling_parameters': 'T8, L4, N'}",
        "compaction = {'class': 'UnifiedCompactionStrategy', 'target_sstable_size': '1GiB'}",
        "compression = {'class': 'ZstdCompressor', 'compression_level': 3, 'min_compress_ratio': 1.1}",
        "caching = {'keys': 'none', 'rows_per_partition': '10'}", "speculative_retry = '99.5PERCENTILE'",
        "speculative_retry = 'MAX(99p, 50ms)'", "speculative_retry = 'none'", "min_index_interval = 1",
        "bloom_filter_fp_chance = 1", "cdc = 'yes'", "memtable = 'trie'", "comment = 5"})
    EXPECT_EQ(run(std::string("ALTER TABLE there WITH ") + option), "applied") << option;
}

TEST_F(Definitions, TuningIsShownAsCassandraShowsIt) {
  run("CREATE TABLE t (k int PRIMARY KEY) WITH compaction = {'class': 'LeveledCompactionStrategy'} AND compression = "
      "{'enabled': false} AND caching = {'keys': 'all'}");
  const auto& options = schema_.table("ks", "t")->options;
  EXPECT_EQ(options.at("compaction"),
            "{'class': 'org.apache.cassandra.db.compaction.LeveledCompactionStrategy', 'max_threshold': '32', "
            "'min_threshold': '4'}");
  EXPECT_EQ(options.at("compression"), "{'enabled': 'false'}");
  EXPECT_EQ(options.at("caching"), "{'keys': 'ALL', 'rows_per_partition': 'NONE'}");
  run("ALTER TABLE t WITH compression = {'class': 'ZstdCompressor'}");
  EXPECT_EQ(schema_.table("ks", "t")->options.at("compression"),
            "{'chunk_length_in_kb': '16', 'class': 'org.apache.cassandra.io.compress.ZstdCompressor'}");
}

TEST_F(Definitions, ATableMayBringItsId) {
  const std::string with = " (k int PRIMARY KEY) WITH ID = 5a1c395e-b41f-11e5-9f22-ba0be0483c18";
  EXPECT_EQ(run("CREATE TABLE t" + with), "applied");
  EXPECT_EQ(to_hex(schema_.table("ks", "t")->id), "5a1c395eb41f11e59f22ba0be0483c18");
  expect_refused("CREATE TABLE u" + with, CqlErrorCode::config_error, "ks.t");
  expect_refused("CREATE TABLE u (k int PRIMARY KEY) WITH id = 'x'", CqlErrorCode::config_error, "'x'");
  expect_refused("ALTER TABLE t WITH id = 5a1c395e-b41f-11e5-9f22-ba0be0483c18", CqlErrorCode::config_error, "id");
}

}  // namespace plan_schema_test
}  // namespace asterism::cql::testing
