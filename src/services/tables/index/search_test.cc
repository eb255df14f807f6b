#include <gmock/gmock.h>

#include <ranges>

#include "services/tables/coordinator/cql_replicas_test.h"

namespace asterism::tables {
namespace search_test {

using ::testing::SizeIs;

/// Table `a` gets indexes; `b` has the same rows and is filtered.
class Indexes : public CqlReplicas {
 protected:
  Indexes() {
    for (size_t i = 0; i < machines; ++i) node(i).index_keeper.start();
  }

  /// @ stands for the table.
  void on_both(std::string text, size_t at = 0) {
    const size_t place = text.find('@');
    for (const char* table : {"a", "b"}) query(text.replace(place, 1, table), at);
  }
  void expect_same(const std::string& where, size_t at = 0, int32_t page_size = 5000) {
    const Rows found = query("SELECT * FROM a WHERE " + where, at, page_size);
    EXPECT_EQ(found, query("SELECT * FROM b WHERE " + where + " ALLOW FILTERING", at)) << where;
  }
  void make_numbers(int count, int offset = 0) {
    on_both("CREATE TABLE IF NOT EXISTS @ (k int, c int, v int, PRIMARY KEY (k, c))");
    for (const char* table : {"a", "b"}) {
      for (int k = 0; k < count / 100; ++k) {
        std::string batch = "BEGIN UNLOGGED BATCH ";
        for (int c = 0; c < 100; ++c)
          batch += fmt::format("INSERT INTO {} (k, c, v) VALUES ({}, {}, {});", table, k, c, offset + 100 * k + c);
        query(batch + "APPLY BATCH");
      }
    }
  }
  size_t entries(size_t at = 0) {
    auto it = node(at).replica.iterate({entries_prefix({}), entries_prefix({.table = UINT32_MAX})});
    size_t count = 0;
    for (it.seek_first(); it.valid(); it.next()) ++count;
    return count;
  }
  const IndexState& only_index() { return node(0).replica.indexes().all().begin()->second.state; }
  void flush() { ASSERT_TRUE(run(0, const_cast<KeyValueStore&>(node(0).replica.indexes().store()).flush())); }
};

TEST_F(Indexes, FindWhatFilteringFindsAlthoughReplicasDiffer) {
  on_both(
      "CREATE TABLE @ (p int, q int, c int, d int, s int static, v int, w int, m map<int, int>, "
      "PRIMARY KEY ((p, q), c, d)) WITH CLUSTERING ORDER BY (c DESC, d DESC)");
  for (const char* target : {"q", "d", "s", "v", "w", "keys(m)", "values(m)", "entries(m)"})
    query(fmt::format("CREATE INDEX ON a ({}) USING 'sai'", target));
  const std::string partition = " WHERE p = ### AND q = #", row = partition + " AND c = # AND d = #";
  const std::string writes[] = {
      "UPDATE @ SET v = #" + row,
      "UPDATE @ SET w = #" + row,
      "UPDATE @ SET v = #, w = #, m = {#: #}" + row,
      "UPDATE @ SET m[#] = #" + row,
      "UPDATE @ SET s = #" + partition,
      "UPDATE @ SET v = #, s = # WHERE p = # AND q = # AND c IN (#, ##, ##) AND d IN (#, #, ##)",
      "DELETE FROM @" + row,
      "DELETE s FROM @" + partition,
      "DELETE FROM @" + partition + " AND c > #"};
  size_t round = 0;
  for (const char* where :
       {"v = #", "v >= 1", "v = # AND w = #", "s = #", "s <= 1 AND v = #", "q >= 1", "q = # AND s = #", "d > 0",
        "m CONTAINS KEY #", "m CONTAINS #", "m[#] = #", "p = # AND q = # AND v < 2",
        "token(p, q) > 0 AND v = # LIMIT 30", "s >= 0 PER PARTITION LIMIT 2"}) {
    const size_t absent = ++round % machines;
    down(absent);
    for (int i = 0; i < 150; ++i)
      on_both(with_digits(writes[random_.below(std::size(writes))], 3), (absent + 1) % machines);
    up(absent);
    node(absent).index_keeper.start();
    simulation.run_for(1s);
    expect_same(with_digits(where, 3), absent, round % 2 == 0 ? 3 : 5000);
    expect_same(with_digits(where, 3), (absent + 2) % machines, round % 2 == 0 ? 5000 : 3);
    EXPECT_EQ(node(absent).searches.counters().scans, 0u);
  }
}

TEST_F(Indexes, AskEachNodeOnce) {
  start_movers();
  query("ALTER KEYSPACE ks WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 2}");
  ASSERT_TRUE(simulation.run_until([&] { return !node(0).cluster.is_changing(); }, 60s));
  make_numbers(3000);
  query("CREATE INDEX ON a (c)");
  const uint64_t reads = node(0).coordinator.counters().reads;
  EXPECT_THAT(query("SELECT * FROM a WHERE c = 7"), SizeIs(30));
  EXPECT_EQ(node(0).coordinator.counters().reads, reads + 1);
  for (size_t i = 0; i < machines; ++i) EXPECT_EQ(node(i).searches.counters().searches, 1u);
  expect_same("c = 8", 1, 4);
}

TEST_F(Indexes, AskAnotherReplicaIfOneFails) {
  make_numbers(100);
  query("CREATE INDEX ON a (v)");
  node(1).service.set_rebuilding(true);
  EXPECT_THAT(query("SELECT * FROM a WHERE v = 7"), SizeIs(1));
  EXPECT_EQ(node(2).searches.counters().searches, 1u);
}

TEST_F(Indexes, ScanUntilAnInterruptedBuildHasEnded) {
  make_numbers(10'000);
  down(0);
  up(0);
  query("CREATE INDEX ON a (v) USING 'sai'");
  const TablePtr table = node(0).schema.table("ks", "a");
  const TermMaker maker(*table, table->indexes.front());
  ASSERT_TRUE(node(0).replica.indexes().add(maker));
  ASSERT_TRUE(node(0).replica.indexes().build_slice(maker.id()));
  const double progress = only_index().progress();
  EXPECT_GT(progress, 0);
  flush();
  down(0);
  up(0);
  EXPECT_EQ(only_index().progress(), progress);
  level_ = Consistency::one;
  expect_same("v > 9000", 0, 300);
  const uint64_t scans = node(0).searches.counters().scans;
  EXPECT_GT(scans, 0u);
  node(0).index_keeper.start();
  ASSERT_TRUE(simulation.run_until([&] { return only_index().built(); }, 10s));
  EXPECT_EQ(entries(), 10'000u);
  for (const char* where : {"v > 9000", "v > 10", "v < 9000 LIMIT 5", "v > 5 AND v < 5"}) expect_same(where, 0, 300);
  EXPECT_EQ(node(0).searches.counters().scans, scans);
}

TEST_F(Indexes, GetEntriesFromTheLogAndFollowAlterType) {
  level_ = Consistency::one;
  query("CREATE TYPE p (x int)");
  query("CREATE TABLE a (k int, c frozen<p>, d int, PRIMARY KEY (k, c, d))");
  query("CREATE INDEX ON a (d)");
  flush();
  query("INSERT INTO a (k, c, d) VALUES (1, {x: 1}, 5)");
  down(0);
  up(0);
  EXPECT_EQ(entries(), 1u);
  EXPECT_THAT(query("SELECT * FROM a WHERE d = 5"), SizeIs(1));
  EXPECT_EQ(node(0).searches.counters().scans, 0u);
  query("ALTER TYPE p ADD y int");
  query("INSERT INTO a (k, c, d) VALUES (1, {x: 1, y: 2}, 5)");
  EXPECT_THAT(query("SELECT * FROM a WHERE d = 5"), SizeIs(2));
  node(0).index_keeper.start();
  simulation.run_for(1s);
  EXPECT_THAT(query("SELECT * FROM a WHERE d = 5"), SizeIs(2));
  EXPECT_EQ(node(0).searches.counters().scans, 1u);
}

TEST_F(Indexes, LoseTheirStaleEntries) {
  level_ = Consistency::all;
  make_numbers(0);
  query("CREATE INDEX ON a (v) USING 'sai'");
  for (int round = 0; round < 10; ++round) make_numbers(1000, 1000 * round);
  simulation.run_for(2s);
  EXPECT_EQ(entries(), 1000u) << "by a sweep after many writes";
  query("DELETE FROM a WHERE k IN (0, 1)");
  EXPECT_THAT(query("SELECT * FROM a WHERE v < 9100"), SizeIs(0));
  EXPECT_EQ(entries(), 900u) << "by the search that met them";
  const auto written_s = static_cast<int32_t>(machine(0).executor().clock().wall_now().us / 1'000'000);
  query("UPDATE a USING TTL 10 SET v = -1 WHERE k = 2 AND c = 0");
  simulation.run_for(601s);
  EXPECT_EQ(entries(), 799u) << "by the periodic sweep";
  now_s_ = written_s;
  EXPECT_THAT(query("SELECT * FROM a WHERE v = -1"), SizeIs(1)) << "as of a time before the entry was removed";
  for (const char* removal : {"TRUNCATE a", "DROP INDEX a_v_idx", "DROP TABLE a"}) {
    query("CREATE INDEX IF NOT EXISTS ON a (v) USING 'sai'");
    make_numbers(100);
    query(removal);
    EXPECT_TRUE(simulation.run_until([&] { return entries() == 0; }, 1s)) << removal;
  }
}

TEST_F(Indexes, StaySmallForLongValuesAndHugeCollections) {
  query("CREATE TABLE a (k text PRIMARY KEY, tags set<text>)");
  query("CREATE INDEX ON a (tags)");
  const std::string long_text(5000, 'x');
  query(fmt::format("INSERT INTO a (k, tags) VALUES ('{}', {{'{}'}})", long_text,
                    fmt::join(std::views::iota(0, 100), "', '")));
  query(fmt::format("INSERT INTO a (k, tags) VALUES ('k', {{'{0}a', '{0}b'}})", long_text));
  EXPECT_THAT(query("SELECT k FROM a WHERE tags CONTAINS 'none'"), SizeIs(0));
  EXPECT_THAT(query("SELECT k FROM a WHERE tags CONTAINS '42'"), SizeIs(1));
  EXPECT_THAT(query("SELECT k FROM a WHERE tags CONTAINS '" + long_text + "b'"), SizeIs(1));
  EXPECT_THAT(query("SELECT k FROM a WHERE tags CONTAINS '" + long_text + "c'"), SizeIs(0));
  EXPECT_EQ(entries(), 2u);
}

TEST_F(Indexes, FindsTextsByTheirAnalysedForm) {
  query("CREATE TABLE names (k int PRIMARY KEY, n text)");
  query("INSERT INTO names (k, n) VALUES (1, 'Mu\u0308ller')");
  query(
      "CREATE INDEX ON names (n) USING 'sai' WITH OPTIONS = {'case_sensitive': false, 'normalize': true, 'ascii': "
      "true}");
  query("INSERT INTO names (k, n) VALUES (2, 'MÜLLER')");
  query("INSERT INTO names (k, n) VALUES (3, 'Miller')");
  simulation.run_for(10s);
  EXPECT_THAT(query("SELECT k FROM names WHERE n = 'muller'"), SizeIs(2));
  EXPECT_THAT(query("SELECT k FROM names WHERE n = 'Müller'"), SizeIs(2));
}

}  // namespace search_test
}  // namespace asterism::tables
