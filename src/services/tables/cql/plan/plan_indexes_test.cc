#include <gmock/gmock.h>

#include "services/tables/cql/execute_test.h"
#include "services/tables/schema/index_rules.h"

namespace asterism::cql::testing {
namespace plan_indexes_test {

using tables::Schema;
using ::testing::HasSubstr;

class IndexStatements : public Fixture {
 protected:
  IndexStatements() {
    change("CREATE TABLE t (k int, c int, v int, w int, n text, l list<int>, f frozen<set<int>>, PRIMARY KEY (k, c))");
  }
  void change(std::string_view statement) { EXPECT_EQ(run(statement), "applied") << statement; }
};

TEST_F(IndexStatements, RefuseWithAReason) {
  change("CREATE INDEX ON t (v)");
  change("CREATE INDEX ON t (c)");
  const std::pair<const char*, const char*> cases[] = {
      {"CREATE INDEX ON t (v)", "Index t_v_idx_1 is a duplicate of existing index t_v_idx"},
      {"CREATE INDEX t_v_idx ON t (w)", "Index 't_v_idx' already exists"},
      {"CREATE INDEX ON t (k)", "the only partition key column"},
      {"CREATE INDEX ON t (f)", "'full(f)' modifier"},
      {"CREATE INDEX ON t (keys(l))", "non-map type"},
      {"CREATE INDEX ON t (values(w))", "only support simple indexes"},
      {"CREATE INDEX ON t (n) USING 'sai' WITH OPTIONS = {'normalize': 1}", "Illegal value for boolean option"},
      {"CREATE CUSTOM INDEX ON t (n) USING 'org.apache.cassandra.index.sasi.SASIIndex'", "SASI indexes are not"},
      {"DROP INDEX nothing", "Index 'ks.nothing' doesn't exist"},
      {"ALTER TABLE t DROP v", "dependent secondary indexes (t_v_idx)"},
      {"ALTER TABLE t RENAME c TO d", "dependent secondary indexes (t_c_idx)"},
      {"SELECT * FROM t WHERE v > 1", "ALLOW FILTERING"},
      {"SELECT * FROM t WHERE v = 1 AND c = 1", "ALLOW FILTERING"},
      {"SELECT * FROM t WHERE v = 1 AND k IN (1, 2)", "IN clause for the PRIMARY KEY"},
      {"SELECT * FROM t WHERE v = 1 AND k = 1 ORDER BY c", "2ndary indexes"},
      {"DELETE FROM t WHERE c = 1", "partition key parts are missing"}};
  for (const auto& [statement, reason] : cases) EXPECT_THAT(run(statement), HasSubstr(reason)) << statement;
}

TEST_F(IndexStatements, NeedThePermissionToAlterTheTable) {
  change("CREATE INDEX i ON t (v)");
  const std::vector<Need> alter{{Permission::alter, table_resource("ks", "t")}};
  EXPECT_EQ(plan("CREATE INDEX ON t (w)")->needs, alter);
  EXPECT_EQ(plan("DROP INDEX i")->needs, alter);
}

TEST_F(IndexStatements, AreLimitedInNumber) {
  for (size_t i = 0; i < tables::max_indexes_of_table; ++i) {
    change(fmt::format("ALTER TABLE t ADD x{} int", i));
    change(fmt::format("CREATE INDEX ON t (x{})", i));
  }
  EXPECT_THAT(run("CREATE INDEX ON t (v)"), HasSubstr("more than 32 indexes"));
}

TEST_F(IndexStatements, AreRestoredWithTheirTable) {
  change("CREATE INDEX i ON t (n) USING 'sai' WITH OPTIONS = {'case_sensitive': false}");
  Table saved = *schema_.table("ks", "t");
  ASSERT_TRUE(schema_.restore(schema_.snapshot()));
  EXPECT_EQ(schema_.table("ks", "t")->indexes, saved.indexes);
  saved.name = "copy";
  EXPECT_FALSE(schema_.check_creation(Schema::create_table(saved))) << "the index's name is taken";
  change("DROP TABLE t");
  EXPECT_TRUE(schema_.check_creation(Schema::create_table(saved)));
  saved.indexes[0].column = "missing";
  EXPECT_FALSE(schema_.apply(100, Schema::create_table(saved)));
}

}  // namespace plan_indexes_test
}  // namespace asterism::cql::testing
