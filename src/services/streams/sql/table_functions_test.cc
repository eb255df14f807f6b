#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlTableFunctions = TestTables;

TEST_F(SqlTableFunctions, PutRowsIntoWindows) {
  check("CREATE TABLE \"E\" (at timestamp); INSERT INTO \"E\" VALUES ('2024-01-01 00:00:17'), (NULL)", "");
  const std::string select =
      "SELECT extract(second FROM window_start)::int, extract(second FROM window_end)::int FROM ";
  check(select + "tumble(\"E\", at, interval '10' second)", "10,20; null,null");
  check(select + "hop('\"E\"', 'at', '5 s', '10 s')", "10,20; 15,25");
  check(select + "hop('public.\"E\"', at, '5 s', '11 s')", "10,21; 15,26");
  check(select + "hop(\"E\", at, '10 s', '5 s')", "");
  check(select + "hop(\"E\", at, '1 s', '1 hour')", "error 54000");
  check(select + "tumble(\"E\", at, '1 month')", "error 22023");
  check(select + "tumble(t, a, '1 s')", "error 42804");
  check(select + "tumble('t; t', a, '1 s')", "error 42602");
}

TEST_F(SqlTableFunctions, SeriesAreBounded) {
  check("CREATE VIEW v AS SELECT * FROM generate_series(0, 10000)", "error 54000");
  check("SELECT * FROM generate_series(1, 2, 0)", "error 22023");
  check("SELECT * FROM generate_series(1, NULL)", "");
}

TEST_F(SqlTableFunctions, ChangesStandAlone) {
  const auto follow =
      database.bound<statement::Follow>("COPY (SELECT * FROM changes(t) c WHERE c.diff > 0 LIMIT 3) TO STDOUT");
  EXPECT_EQ(follow.columns.size(), 5);
  EXPECT_EQ(follow.conditions.size(), 1);
  EXPECT_EQ(follow.limit, 3);
  EXPECT_TRUE(follow.copy.has_value());
  check("SELECT * FROM changes(t) ORDER BY 1", "error 0A000");
  check("SELECT * FROM changes(t), u", "error 0A000");
  check("SELECT * FROM errors(t)", "error 42809");
  check("CREATE MATERIALIZED VIEW m AS TABLE t; CREATE VIEW v AS SELECT * FROM errors(m)", "error 0A000");
}

}  // namespace
}  // namespace asterism::streams
