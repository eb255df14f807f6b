#include <gmock/gmock.h>

#include "services/tables/cql/event_source.h"
#include "services/tables/cql/execute_test.h"

namespace asterism::cql::testing {
namespace plan_types_test {

using tables::Schema;
using ::testing::HasSubstr;

class TypeStatements : public Fixture {
 protected:
  TypeStatements() { change("CREATE TYPE p (x int, y text)"); }
  void change(std::string_view statement) { EXPECT_EQ(run(statement), "applied") << statement; }
};

TEST_F(TypeStatements, TypesNestDeeperThan16Levels) {
  change("CREATE TYPE d2 (x int)");
  for (int depth = 3; depth <= 16; ++depth) change(fmt::format("CREATE TYPE d{} (x frozen<d{}>)", depth, depth - 1));
  change("CREATE TABLE t (k int PRIMARY KEY, v d16)");
  const auto deeper = {"CREATE TYPE d17 (x frozen<d16>)", "ALTER TYPE d2 ADD y tuple<int>",
                       "ALTER TABLE t ADD w tuple<d16>",
                       "CREATE TYPE spelled (x tuple<tuple<tuple<tuple<tuple<tuple<tuple<tuple<int>>>>>>>>)"};
  for (const char* statement : deeper) change(statement);
}

TEST_F(TypeStatements, EachFieldIsACell) {
  change("CREATE TABLE t (k int PRIMARY KEY, u p, f frozen<p>)");
  run("INSERT INTO t (k, u, f) VALUES (1, {x: 1}, {x: 2}) USING TIMESTAMP 10");
  run("UPDATE t USING TIMESTAMP 20 AND TTL 9 SET u.y = 'a' WHERE k = 1");
  EXPECT_EQ(selected("u, writetime(u), ttl(u.y), writetime(f.x), writetime(f.y)"), "{x: 1, y: 'a'}|[10, 20]|9|10|null");
  run("DELETE u.x FROM t WHERE k = 1");
  EXPECT_EQ(selected("u.x, writetime(u)"), "null|[null, 20]");
  run("UPDATE t SET u.y = null WHERE k = 1");
  EXPECT_EQ(selected("u"), "null");
}

TEST_F(TypeStatements, KeysAreFoundAfterAFieldIsAdded) {
  change("CREATE TABLE t (k int, c frozen<p>, s set<frozen<p>>, m map<frozen<p>, int>, PRIMARY KEY (k, c))");
  run("INSERT INTO t (k, c, s, m) VALUES (1, {x: 1}, {{x: 1}, {x: 2}}, {{x: 1}: 1})");
  change("ALTER TYPE p ADD z int");
  run("UPDATE t SET s = s - {{x: 1}}, m[{x: 1}] = 2 WHERE k = 1 AND c = {x: 1, z: null}");
  EXPECT_EQ(selected("c, s, m"), "{x: 1}|{{x: 2}}|{{x: 1}: 2}");
}

TEST_F(TypeStatements, RefusedChangesLeaveTheSchema) {
  change("CREATE TYPE q (p frozen<p>)");
  change("CREATE TABLE t (k int, c frozen<q>, PRIMARY KEY (k, c))");
  const Keyspaces before = schema_.keyspaces();
  EXPECT_THAT(run("ALTER TYPE p ADD q list<frozen<q>>"), HasSubstr("circular"));
  EXPECT_FALSE(schema_.apply(100, Schema::alter_type({.keyspace = "ks", .name = "p", .add = {{"d", "duration"}}})));
  EXPECT_THAT(run("DROP TYPE p"), HasSubstr("used by user types q"));
  EXPECT_THAT(run("DROP TYPE q"), HasSubstr("used by tables t"));
  EXPECT_TRUE(schema_changes(before, schema_.keyspaces()).empty());
  change("ALTER TYPE p RENAME x TO y AND y TO x");
  EXPECT_EQ(schema_changes(before, schema_.keyspaces()).size(), 3U);
}

TEST_F(TypeStatements, ExpansionIsBounded) {
  change("CREATE TYPE e0 (a int)");
  for (int i = 1; i <= 10; ++i) change(fmt::format("CREATE TYPE e{0} (a frozen<e{1}>, b frozen<e{1}>)", i, i - 1));
  EXPECT_THAT(run("CREATE TYPE e11 (a frozen<e10>, b frozen<e10>)"), HasSubstr("would expand"));
  EXPECT_THAT(run("ALTER TYPE e0 ADD more frozen<p>"), HasSubstr("would expand"));
  change("CREATE TABLE t (k int PRIMARY KEY, e e10)");
  std::string selectors = "e", columns = "c e10";
  for (int i = 0; i < 100; ++i) {
    selectors += ", e";
    columns += fmt::format(", c{} e10", i);
  }
  EXPECT_THAT(selected(selectors), HasSubstr("expand to more"));
  EXPECT_THAT(run("ALTER TABLE t ADD (" + columns + ")"), HasSubstr("would expand"));
}

TEST_F(TypeStatements, SnapshotsKeepTypes) {
  change("CREATE TYPE z (s set<int>)");
  change("CREATE TABLE t (k int PRIMARY KEY, u p)");
  change("ALTER TYPE p ADD z frozen<z>");
  ClusterState cluster;
  Schema restored(cluster);
  ASSERT_TRUE(restored.restore(schema_.snapshot()));
  EXPECT_TRUE(schema_changes(schema_.keyspaces(), restored.keyspaces()).empty());
}

TEST_F(TypeStatements, RestoreCreatesOnlyValidTypes) {
  EXPECT_TRUE(schema_.check_creation(Schema::create_type({"ks", "n", {{"f", "frozen<p>"}}})));
  for (const char* type : {"p", "counter", "frozen<n>", "frozen<other.p>", ""})
    EXPECT_FALSE(schema_.check_creation(Schema::create_type({"ks", "n", {{"f", type}}}))) << type;
  EXPECT_FALSE(schema_.check_creation(Schema::create_type({"ks", "n", {}})));
  EXPECT_FALSE(schema_.check_creation(Schema::drop_type("ks", "p")));
  change("CREATE TABLE t (k frozen<p> PRIMARY KEY)");
  tables::Table table = *schema_.table("ks", "t");
  EXPECT_TRUE(schema_.check_creation(Schema::create_table(table)));
  table.columns[0].type = schema_.types("ks").at("p");
  EXPECT_FALSE(schema_.check_creation(Schema::create_table(table)));
}

TEST_F(TypeStatements, NeedPermissionsOnTheKeyspace) {
  const auto on_keyspace = [](Permission permission) {
    return std::vector<Need>{{permission, keyspace_resource("ks")}};
  };
  EXPECT_TRUE(plan("CREATE TYPE n (x int)")->needs == on_keyspace(Permission::create));
  EXPECT_TRUE(plan("ALTER TYPE p ADD z int")->needs == on_keyspace(Permission::alter));
  EXPECT_TRUE(plan("DROP TYPE p")->needs == on_keyspace(Permission::drop));
}

}  // namespace plan_types_test
}  // namespace asterism::cql::testing
