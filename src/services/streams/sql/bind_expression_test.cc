// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlExpressions = TestTables;

TEST_F(SqlExpressions, Constants) {
  check("SELECT -5, - /* 7 */ (3), - -2, 0, true, false, '', NULL", "-5,-3,2,0,t,f,,null");
  check("SELECT -2147483648, 2147483648, 9223372036854775808, 1.50, 1e3",
        "-2147483648,2147483648,9223372036854775808,1.50,1000");
  check("SELECT 2147483647 + 1", "error 22003");
  check("SELECT 1 + 'x'", "error 22P02");
  check("SELECT 1 + '2', 'a' || 'b', 'a' = 'a'", "3,ab,t");
  check("SELECT 1 OPERATOR(pg_catalog.+) 2, pg_catalog.abs(-1), 'a' COLLATE \"C\" < 'b'", "3,1,t");
}

TEST_F(SqlExpressions, Casts) {
  check("SELECT 'abcd'::varchar(2), 1.256::numeric(4, 2), 1250::numeric(3, -2), int8(3), text('a')",
        "ab,1.26,1300,3,a");
  check("SELECT 1000::numeric(3)", "error 22003");
  check("SELECT 1::nothing", "error 42704");
  check("SELECT 'a'::varchar(0)", "error 22023");
  check("SELECT true::date", "error 42846");
  check("SELECT interval '10' second, interval '1.5' day, interval '14 months' year, interval '90 seconds' minute",
        "00:00:10,1 day,1 year,00:01:00");
  check("SELECT extract(year FROM date '2024-03-01'), timestamp '2024-03-01 12:00' AT TIME ZONE 'UTC'",
        "2024,2024-03-01 12:00:00+00");
}

TEST_F(SqlExpressions, Conditionals) {
  check("SELECT CASE a WHEN 1 THEN 'one' WHEN 2 THEN 'two' END FROM t", "one; two; null");
  check("SELECT CASE WHEN a > 2 THEN 1.5 ELSE a END FROM t", "1; 1.5; 2");
  check("SELECT coalesce(b, a, 0), nullif(a, 2), greatest(a, b, NULL), least(a, 1.5) FROM t",
        "3,3,3,1.5; 10,1,10,1; 20,null,20,1.5");
  check("SELECT CASE WHEN a THEN 1 END FROM t", "error 42804");
  check("SELECT coalesce(a, c) FROM t", "error 42804");
}

TEST_F(SqlExpressions, ExcludedArmsRaiseNoErrors) {
  check("SELECT CASE WHEN false THEN 1 / 0 ELSE 2 END, coalesce(1, 1 / 0), false AND 1 / 0 = 1", "2,1,f");
  check("SELECT CASE WHEN true THEN true ELSE a IN (1 / 0, 2) END FROM t WHERE a = 1", "t");
  check("SELECT CASE WHEN a > 9 THEN 1 / 0 END FROM t", "error 22012");
  check("SELECT a FROM t WHERE a <> 1 AND 2 / (a - 1) = 1", "3");
  check("SELECT 1 WHERE EXISTS (SELECT 1 / 0 FROM t)", "1");
}

TEST_F(SqlExpressions, Comparisons) {
  check("SELECT a BETWEEN 2 AND b, a NOT BETWEEN SYMMETRIC 3 AND 2 FROM t", "f,t; t,f; null,f");
  check("SELECT b IN (10, 30), b NOT IN (10, NULL), a IN (b, 2, 2.5, '3') FROM t", "f,null,t; t,f,f; null,null,t");
  check("SELECT b IS DISTINCT FROM 10::int8, b IS NOT DISTINCT FROM NULL, (a, b) IS NOT NULL FROM t",
        "f,f,t; t,f,t; t,t,f");
  check("SELECT (b > 10) IS TRUE, (b > 10) IS NOT FALSE, (b > 10) IS UNKNOWN FROM t", "f,f,f; f,t,t; t,t,f");
  check("SELECT (a, b) = (1, 10), (a, b) <> (3, 1), (a, c) IN ((1, 'x'), (2, 'x')) FROM t", "f,t,f; f,null,f; t,t,t");
  check("SELECT (1, 2) = (1, 2, 3)", "error 42601");
  check("SELECT 'a%' LIKE 'a!%' ESCAPE '!', 'AB' ILIKE 'a_', 'ab' NOT LIKE 'a%', 'ab' ~ 'b$'", "t,t,f,t");
  check("SELECT a IN (1, true) FROM t", "error 42883");
}

TEST_F(SqlExpressions, Arrays) {
  check("SELECT a FROM t WHERE a = ANY (ARRAY[1, 3]) AND a <> ALL ('{3, 4}')", "1");
  check(
      "SELECT 'a b' = ANY ('{\"a b\",c}'), 1 = ANY ('{2,NULL}'), 1 = ANY ('{}'), 1 = ANY (NULL), 3 > ALL "
      "('{1,2}'::int8[])",
      "t,null,f,null,t");
  check("SELECT 1 = ANY ('{1,')", "error 22P02");
  check("SELECT 1 = ANY (1)", "error 42809");
}

}  // namespace
}  // namespace asterism::streams
