#include "services/tables/view/writer.h"

#include <gmock/gmock.h>

#include "services/tables/coordinator/cql_replicas_test.h"
#include "services/tables/cql/execute_test.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::tables {
namespace writer_test {

using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

/// Nothing compares the views with their table unless a test starts the keepers.
class Views : public CqlReplicas {
 protected:
  Views() { query("CREATE TABLE a (k int, c int, v int, w int, s set<int>, PRIMARY KEY (k, c))"); }
  void create_views() {
    const std::string from = " FROM a WHERE k IS NOT NULL AND c IS NOT NULL ";
    query("CREATE MATERIALIZED VIEW by_v AS SELECT *" + from + "AND v >= 1 PRIMARY KEY (v, k, c)");
    query("CREATE MATERIALIZED VIEW by_c AS SELECT k, c, w" + from + "PRIMARY KEY (c, k)");
  }
  void start_keepers() {
    for (size_t i = 0; i < machines; ++i) node(i).view_keeper.start();
  }
  Rows sorted(const std::string& select) {
    Rows rows = query(select, 0, 7);
    std::ranges::sort(rows);
    return rows;
  }
  /// The table is read first, which repairs its replicas.
  void expect_views_match() {
    const std::string all = "SELECT k, c, v, w, s, writetime(w) FROM ";
    const Rows with_v = sorted(all + "a WHERE v >= 1 ALLOW FILTERING");
    EXPECT_EQ(sorted(all + "by_v"), with_v);
    compared_rows_ += with_v.size();
    EXPECT_EQ(sorted("SELECT k, c, w FROM by_c"), sorted("SELECT k, c, w FROM a"));
  }
  /// Their timestamps collide, and arrive out of order.
  void write_randomly(int round, int writes, size_t at) {
    const std::string stamp = fmt::format("a USING TIMESTAMP {}##", round + 1), row = " WHERE k = # AND c = #";
    const std::string forms[] = {"UPDATE " + stamp + " SET v = #" + row,
                                 "UPDATE " + stamp + " SET v = #, w = #" + row,
                                 "UPDATE " + stamp + " SET s = {#}, w = #" + row,
                                 "UPDATE " + stamp + " SET s += {#}" + row,
                                 "UPDATE " + stamp + " AND TTL 1 SET v = #" + row,
                                 "INSERT INTO a (k, c, v) VALUES (#, #, #)" + stamp.substr(1),
                                 "DELETE v FROM " + stamp + row,
                                 "DELETE w, s FROM " + stamp + row,
                                 "DELETE FROM " + stamp + row,
                                 "DELETE FROM " + stamp + (round % 4 == 0 ? " WHERE k = #" : " WHERE k = # AND c > #")};
    for (int i = 0; i < writes; ++i) {
      const size_t choices = random_.chance(0.5) ? std::size(forms) : 3;  // else deletions leave few rows
      query(with_digits(forms[random_.below(choices)], 3), at);
    }
    simulation.run_for(2s);
  }
  size_t stored_rows(const std::string& view) {
    const uint32_t number = node(0).schema.view("ks", view)->number;
    auto it = node(0).replica.iterate({token_key(number, INT64_MIN), token_key(number + 1, INT64_MIN)});
    size_t rows = 0;
    for (it.seek_first(); it.valid(); it.next()) ++rows;
    return rows;
  }

  size_t compared_rows_ = 0;
};

TEST_F(Views, FollowEveryWrite) {
  create_views();
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    write_randomly(round / 2, 8, round % machines);
    expect_views_match();
  }
  EXPECT_GT(compared_rows_, 100u);
}

TEST_F(Views, FollowTheRepairOfReplicasThatDiffer) {
  create_views();
  for (int round = 0; round < 12 && !HasFailure(); ++round) {
    level_ = Consistency::quorum;
    down(round % machines);
    write_randomly(round / 2, 20, (round + 1) % machines);
    up(round % machines);
    level_ = Consistency::all;
    if (round % 3 == 2) expect_views_match();
  }
}

TEST_F(Views, OverlappingWritesLeaveOneRow) {
  query("CREATE MATERIALIZED VIEW of_t AS SELECT * FROM t WHERE k IS NOT NULL AND v IS NOT NULL PRIMARY KEY (v, k)");
  for (int i = 1; i <= 300; ++i) {
    const std::string value = std::to_string(i);
    Row row;
    row.cells.push_back({.column = 2, .path = {}, .timestamp_us = i, .value = value});
    const TablePtr table = node(0).schema.table("ks", "t");
    auto write = node(0).coordinator.write(table, RowKey{1, "k", ""}.mutation(*table, row), Consistency::all,
                                           machine(0).executor().now() + 5s);
    machine(0).spawn(
        [](Task<Served<void>> task) -> Task<void> { EXPECT_TRUE(co_await std::move(task)); }(std::move(write)));
    simulation.run_for(100us);
  }
  simulation.run_for(5s);
  EXPECT_EQ(query("SELECT v FROM of_t"), Rows{{"300"}});
}

TEST_F(Views, FollowARowThatIsLargerThanAMutation) {
  query("CREATE TABLE big (k int PRIMARY KEY, state text, a text, b text)");
  query(
      "CREATE MATERIALIZED VIEW by_state AS SELECT * FROM big WHERE state IS NOT NULL AND k IS NOT NULL PRIMARY KEY "
      "(state, k)");
  query("INSERT INTO big (k, state) VALUES (1, 'open')");
  const std::string value(Mutation::max_bytes / 16 * 9, 'x');
  for (const char* column : {"a", "b"}) query(fmt::format("UPDATE big SET {} = '{}' WHERE k = 1", column, value));
  query("UPDATE big SET state = 'closed' WHERE k = 1");
  const std::string columns = "SELECT state, writetime(a), writetime(b) FROM ";
  EXPECT_EQ(query(columns + "by_state"), query(columns + "big"));
}

TEST_F(Views, AreBuiltFromExistingRowsAndLoseADeletedPartition) {
  std::string batch = "BEGIN UNLOGGED BATCH ";
  for (int c = 0; c < 1500; ++c) batch += fmt::format("INSERT INTO a (k, c, v) VALUES (1, {0}, {0});", c);
  query(batch + "APPLY BATCH");
  create_views();
  EXPECT_THAT(query("SELECT * FROM by_c"), IsEmpty());
  start_keepers();
  simulation.run_for(10s);
  EXPECT_TRUE(is_view_built(node(1).replica, node(1).schema.view("ks", "by_v")->number));
  EXPECT_THAT(query("SELECT * FROM by_v"), SizeIs(1499));
  query("DELETE FROM a WHERE k = 1");
  EXPECT_THAT(query("SELECT * FROM by_v"), IsEmpty());
  EXPECT_THAT(query("SELECT * FROM by_c"), IsEmpty());
}

TEST_F(Views, TheComparisonRepairsWhatCrashesLeave) {
  create_views();
  start_keepers();
  write_randomly(1, 60, 0);
  simulation.run_for(70s);
  for (size_t i = 0; i < machines; ++i) {
    EXPECT_EQ(node(i).view_keeper.repaired_rows(), 0u);
    node(i).service.set_view_writer([this, i](const RequestView&, std::vector<Bytes> mutations) {
      return node(i).replica.write_many(std::move(mutations));
    });
  }
  for (int round = 2; round < 5; ++round) {
    write_randomly(round, 25, 0);
    EXPECT_NE(sorted("SELECT k, c, v FROM by_v"), sorted("SELECT k, c, v FROM a WHERE v >= 1 ALLOW FILTERING"));
    simulation.run_for(620s);
    expect_views_match();
  }
}

TEST_F(Views, RowsUnderFormerKeysArePurged) {
  create_views();
  query("ALTER MATERIALIZED VIEW by_v WITH gc_grace_seconds = 1");
  query("INSERT INTO a (k, c, v, w) VALUES (1, 1, 1, 7)");
  query("UPDATE a SET v = 2 WHERE k = 1 AND c = 1");
  for (size_t i = 0; i < machines; ++i) node(i).anti_entropy.start();
  simulation.run_for(1s);
  EXPECT_EQ(stored_rows("by_v"), 2u);
  for (int i = 0; i < 30; ++i, simulation.run_for(10s)) ASSERT_TRUE(write(0, "busy", "v", Consistency::all));
  EXPECT_EQ(stored_rows("by_v"), 1u);
  query("UPDATE a SET v = 1 WHERE k = 1 AND c = 1");
  expect_views_match();
}

class ViewStatements : public cql::testing::Fixture {};

TEST_F(ViewStatements, NeedThePermissionsOfTheBaseTable) {
  const char* create = "CREATE MATERIALIZED VIEW w AS SELECT * FROM t WHERE k > 0 AND v IS NOT NULL PRIMARY KEY (v, k)";
  run("CREATE TABLE t (k int PRIMARY KEY, v int)");
  ASSERT_EQ(run(create), "applied");
  const auto on_base = [](Permission permission) {
    return std::vector<cql::Need>{{permission, cql::table_resource("ks", "t")}};
  };
  EXPECT_EQ(plan("SELECT * FROM w")->needs, on_base(Permission::read));
  for (const char* change : {create, "DROP MATERIALIZED VIEW w", "ALTER MATERIALIZED VIEW w WITH comment = ''"})
    EXPECT_EQ(plan(change)->needs, on_base(Permission::alter));
  for (const char* refused :
       {"DELETE FROM w WHERE v = 1", "TRUNCATE w", "DROP TABLE w", "DROP TABLE t", "ALTER TABLE t DROP v"})
    EXPECT_THAT(run(refused), HasSubstr("materialized view"));

  ASSERT_EQ(run("ALTER TABLE t RENAME k TO id"), "applied");
  ASSERT_TRUE(schema_.restore(schema_.snapshot()));
  EXPECT_EQ(run("SELECT id FROM w"), "");
  for (const char* removal : {"TRUNCATE t", "DROP KEYSPACE ks"}) {
    const uint32_t number = schema_.view("ks", "w")->number;
    run(removal);
    EXPECT_TRUE(schema_.was_dropped(number)) << removal;
  }
}

}  // namespace writer_test
}  // namespace asterism::tables
