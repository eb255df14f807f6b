#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlLimits = TestTables;

std::string repeated(std::string_view text, size_t count) {
  std::string result;
  for (size_t i = 0; i < count; ++i) result += text;
  return result;
}

/// "1, 2, 3" for the form "{}".
std::string numbered(std::string_view form, int count) {
  std::string result;
  for (int i = 1; i <= count; ++i) result += (i > 1 ? ", " : "") + fmt::format(fmt::runtime(form), i, i - 1);
  return result;
}

TEST_F(SqlLimits, SplitsStatements) {
  EXPECT_EQ(parse_sql("SELECT ';'; ; SELECT 2;")->size(), 2);
  database.bound<statement::Empty>(" -- nothing");
}

TEST_F(SqlLimits, PositionsCountBytes) {
  EXPECT_EQ(parse_sql("SELECT 'é' x y").error().position, 15);
  EXPECT_EQ(parse_sql("SELECT (").error().position, 9);
  EXPECT_EQ(database.execute("SELECT 'é'; SELECT z").error().position, 21);
  EXPECT_EQ(database.execute("SELECT 1 + 'x'").error().position, 12);
}

TEST_F(SqlLimits, RejectsWhatIsNoText) {
  check(std::string_view("SELECT 1\0", 9), "error 22021");
  check("SELECT '\xFF'", "error 22021");
  check("SELECT E'\\xFF'", "error 22021");
  check(std::string(sql_bytes_max + 1, ' '), "error 54000");
}

TEST_F(SqlLimits, ChainsDoNotOverflowTheStack) {
  for (const size_t count : {1100, 4900, 200'000}) {
    for (const char* link : {"+1", "::int", " UNION SELECT 1, 2", " ISNULL"})
      check("SELECT 1" + repeated(link, count), "error 54001");
    check("SELECT 1 FROM t" + repeated(" NATURAL JOIN t", count), "error 54001");
    check("SELECT " + repeated("NOT ", count) + "true", "error 54001");
  }
  check("SELECT " + repeated("(", 100) + "1" + repeated(repeated("+1", 2000) + ")", 100), "error 54001");
  check("SELECT 1" + repeated("+1", 150), "151");
  check("SELECT 1" + repeated("+1", 250), "error 54001");
}

TEST_F(SqlLimits, QueriesNestLessDeeplyThanUnionsChain) {
  check("SELECT count(*) FROM (SELECT 1" + repeated(" UNION ALL SELECT 1", 400) + ") s", "401");
  check("SELECT " + repeated("(SELECT ", 99) + "1" + repeated(")", 99), "1");
  check(repeated("SELECT 1 UNION (", 900) + "SELECT 1" + repeated(")", 900), "error 54001");
}

TEST_F(SqlLimits, QuotesDoNotHideChains) {
  for (const char* text :
       {"'\\'", "E'\\''", "E'a'\n'\\''", "$a$'$$ $a$", "1 /* /* */ ' */", "1 -- '\r", "\"'\"", "a$$"})
    check(fmt::format("SELECT {}{}", text, repeated("+1", 200'000)), "error 54001");
  check("SELECT 1 /*" + repeated("+1", 20'000) + "*/ WHERE $$" + repeated("(", 20'000) + "$$ <> ''", "1");
}

TEST_F(SqlLimits, LongListsWork) {
  check("INSERT INTO u VALUES " + numbered("({}, -{})", 100'000), "");
  check("SELECT count(*) FROM u WHERE a IN (" + numbered("{}0", 50'000) + ")", "10000");
  check("SELECT a FROM t WHERE a = 1" + repeated(" OR a = 0", 2000), "1");
  check("SELECT " + numbered("{}", 1601), "error 54011");
}

TEST_F(SqlLimits, RepeatedOperandsAreBounded) {
  check("SELECT " + repeated("nullif(", 60) + "a" + repeated(", 1)", 60) + " FROM t", "error 54001");
  check("UPDATE t SET c = '', (a, b) = (1, 2)", "error 0A000");
  check("WITH c0 AS (SELECT a - 1 a FROM t), " + numbered("c{} AS (SELECT a * a / 2 a FROM c{})", 60) +
            " SELECT * FROM c60 WHERE a > 0",
        "2");
  check("WITH c0 AS (SELECT a FROM t), " + numbered("c{0} AS (SELECT a FROM c{1} JOIN c{1} x USING (a))", 60) +
            " SELECT * FROM c60",
        "1; 2; 3");
}

TEST_F(SqlLimits, OperatorsAreBounded) {
  for (const int count : {1200, 5000}) {
    check("SELECT 1 FROM " + numbered("t t{}", count), "error 54001");
    check(fmt::format("WITH c0 AS (SELECT 1), {} TABLE c{}", numbered("c{} AS (TABLE c{})", count), count),
          "error 54001");
  }
}

}  // namespace
}  // namespace asterism::streams
