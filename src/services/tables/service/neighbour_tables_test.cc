#include "services/tables/service/neighbour_tables.h"

#include "services/tables/coordinator/simulated_replicas.h"

namespace asterism::cql {
namespace neighbour_tables_test {

class TablesOfNeighbours : public ::testing::Test {
 protected:
  using Values = std::vector<TableAccess::Value>;
  Result<TableAccess::Rows> run(std::string text, Values values = {}, std::string user = "") {
    return replicas.run(0, tables.execute(std::move(user), {std::move(text), std::move(values)}));
  }

  tables::SimulatedReplicas replicas;
  AccessState access;
  NeighbourTables tables{replicas.node(0).member, replicas.node(0), access, true, {}};
};

TEST_F(TablesOfNeighbours, ValuesAreTexts) {
  ASSERT_TRUE(run("CREATE TABLE ks.v (k text PRIMARY KEY, a int, b date, c list<text>, d blob)"));
  const Values row{"it's", "-5", "2024-02-29", "['x', 'y']", std::nullopt};
  ASSERT_TRUE(run("INSERT INTO ks.v (k, a, b, c, d) VALUES (?, ?, ?, ?, ?)", row));
  const TableAccess::Rows read = run("SELECT * FROM ks.v WHERE k = ?", {"it's"}).value();
  EXPECT_EQ(read.rows, std::vector<Values>{row});
  EXPECT_EQ(read.columns.at(3).type, "list<text>");
  EXPECT_EQ(run("SELECT column_name FROM system_schema.columns WHERE keyspace_name = 'ks'").value().rows.size(), 7u);
  EXPECT_EQ(run("INSERT INTO ks.v (k, a) VALUES (?, ?)", {"k", "many"}).error().code, ErrorCode::invalid_argument);
  EXPECT_EQ(run("INSERT INTO ks.v (k, a) VALUES (?, ?)", {"k"}).error().code, ErrorCode::invalid_argument);
}

TEST_F(TablesOfNeighbours, VectorsAreLiterals) {
  ASSERT_TRUE(run("CREATE TABLE ks.v (k vector<text, 1> PRIMARY KEY, v vector<float, 2>)"));
  const Values row{"['a']", "[1.0, 2.5]"};
  ASSERT_TRUE(run("INSERT INTO ks.v (k, v) VALUES (?, ?)", row));
  EXPECT_EQ(run("SELECT * FROM ks.v WHERE k = ['a']").value().rows, std::vector<Values>{row});
}

TEST_F(TablesOfNeighbours, UserTypesAreLiterals) {
  ASSERT_TRUE(run("CREATE TYPE ks.p (x int, y text)"));
  ASSERT_TRUE(run("CREATE TABLE ks.v (k frozen<p> PRIMARY KEY, u p)"));
  const Values row{"{x: 1}", "{x: 2, y: 'a'}"};
  ASSERT_TRUE(run("INSERT INTO ks.v (k, u) VALUES (?, ?)", row));
  EXPECT_EQ(run("SELECT * FROM ks.v WHERE k = {x: 1}").value().rows, std::vector<Values>{row});
}

TEST_F(TablesOfNeighbours, RowsComeInPages) {
  constexpr size_t count = NeighbourTables::page_rows + 1;
  for (size_t i = 0; i < count; ++i) ASSERT_TRUE(run("INSERT INTO ks.t (k, v) VALUES (?, 'v')", {std::to_string(i)}));
  TableAccess::Statement select{"SELECT k FROM ks.t"};
  std::set<TableAccess::Value> keys;
  do {
    const TableAccess::Rows page = replicas.run(0, tables.execute("", select)).value();
    EXPECT_LT(page.rows.size(), count);
    for (const Values& row : page.rows) keys.insert(row.at(0));
    select.page = page.next;
  } while (select.page);
  EXPECT_EQ(keys.size(), count);
}

TEST_F(TablesOfNeighbours, NeedThePermissionsOfTheirUser) {
  Role bob;
  bob.name = "bob";
  bob.login = true;
  ASSERT_TRUE(access.apply(1, AccessState::create(bob)));
  for (const char* user : {"bob", "nobody"})
    EXPECT_EQ(run("SELECT k FROM ks.t", {}, user).error().code, ErrorCode::unauthorized);
  EXPECT_TRUE(run("SELECT k FROM ks.t"));
}

}  // namespace neighbour_tables_test
}  // namespace asterism::cql
