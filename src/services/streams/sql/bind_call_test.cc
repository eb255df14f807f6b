// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlCalls = TestTables;

TEST_F(SqlCalls, AggregatesTakeTheirTypes) {
  check("SELECT sum(a), sum(a::int8), sum(a::float4), avg(a), min(c), max(a * 1.5) FROM t",
        "6,6,6,2.0000000000000000,x,4.5");
  check("SELECT count(NULL), count('a'), min('a'), bool_or('t'), bool_and(NULL) FROM t", "0,3,a,t,null");
  check("SELECT var_pop(a), stddev_pop(a::float8) > 0.8, var_samp(b) FROM t",
        "0.66666666666666666667,t,50.0000000000000000");
  check("SELECT sum('1')", "error 42725");
  check("SELECT sum(*) FROM t", "error 42883");
  check("SELECT count(a, b) FROM t", "error 42883");
  check("SELECT bool_or(a) FROM t", "error 42883");
}

TEST_F(SqlCalls, DistinctAndFilter) {
  check("SELECT count(DISTINCT a), sum(DISTINCT a), avg(DISTINCT a) FILTER (WHERE d > 100) FROM u",
        "3,7,3.0000000000000000");
  check("SELECT count(*) FILTER (WHERE b > 10), count(*) FILTER (WHERE NULL), count(*) FROM t", "1,0,3");
  check("SELECT sum(a) FILTER (WHERE a IN (SELECT a FROM u)) FROM t", "3");
  check("SELECT count(*) FILTER (WHERE count(*) > 1) FROM t", "error 42803");
  check("SELECT abs(DISTINCT a) FROM t", "error 42809");
  check("SELECT abs(a) FILTER (WHERE true) FROM t", "error 42809");
}

TEST_F(SqlCalls, KeysAreFoundInExpressions) {
  check("SELECT (a + 1) * 2 FROM u GROUP BY a + 1", "4; 6; 10; null");
  check("SELECT a + 2 FROM u GROUP BY a + 1", "error 42803");
  check("SELECT u.a, CASE a WHEN 2 THEN sum(d) END FROM u GROUP BY (a, a)", "1,null; 2,500; 4,null; null,null");
  check("SELECT a % 2 AS a FROM t GROUP BY a", "0; 1; 1");
  check("SELECT 'k', count(*) FROM t WHERE false GROUP BY 1", "");
  check("SELECT count(*) FROM t WHERE false GROUP BY ()", "0");
  check("SELECT (SELECT max(d) FROM u WHERE u.a < t.a) m, count(*) FROM t GROUP BY m", "100,1; 300,1; null,1");
  check("SELECT c FROM t GROUP BY c ORDER BY sum(b) DESC", "y; x");
  check("SELECT c FROM t GROUP BY c HAVING c IN (SELECT 'x') AND sum(a) IN (SELECT a FROM u)", "x");
  check("SELECT a FROM t GROUP BY 'a'", "error 42601");
  check("SELECT a p, b p FROM t ORDER BY p", "error 42702");
}

TEST_F(SqlCalls, WindowsComeAfterGroups) {
  check("SELECT c, row_number() OVER (ORDER BY c DESC) + sum(a) FROM t GROUP BY c HAVING sum(a) > 0", "x,6; y,3");
  check("SELECT a FROM t ORDER BY row_number() OVER (ORDER BY b DESC)", "3; 2; 1");
  check("SELECT DISTINCT row_number() OVER (PARTITION BY a) FROM u", "1; 2");
  check("SELECT a, (SELECT row_number() OVER (ORDER BY d) FROM u WHERE u.a = t.a ORDER BY 1 DESC LIMIT 1) FROM t",
        "1,1; 2,2; 3,null");
  check("SELECT row_number() OVER (ORDER BY a) FROM t GROUP BY c", "error 42803");
  check("SELECT row_number() OVER () FROM t GROUP BY 1", "error 42P20");
  check("SELECT sum(row_number() OVER ()) FROM t", "error 42803");
  check("SELECT row_number() FROM t", "error 42809");
}

TEST_F(SqlCalls, FunctionsWithKeywords) {
  check("SELECT substring('abcd' FROM 2 FOR 2), position('c' IN 'abcd'), trim(LEADING 'x' FROM 'xax')", "bc,3,ax");
  check("SELECT concat(a, '-', c, NULL), c || a FROM t WHERE a = 1", "1-x,x1");
  check("SELECT '{\"a\": [1, 2]}'::jsonb -> 'a' ->> 1, jsonb_build_object('a', a) FROM t WHERE a = 1", "2,{\"a\": 1}");
  check("SELECT timestamp(0) '2024-01-01 00:00:00.6', date '2024-01-01' + 1, date('2024-01-02')",
        "2024-01-01 00:00:01,2024-01-02,2024-01-02");
  check("SELECT nothing(1)", "error 42883");
}

}  // namespace
}  // namespace asterism::streams
