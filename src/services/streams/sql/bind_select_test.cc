// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlQueries = TestTables;

TEST_F(SqlQueries, Names) {
  check("SELECT x.p, b FROM t x (p) WHERE p = 1", "1,10");
  check("SELECT u.*, public.t.a FROM t, u WHERE t.a = u.a", "1,100,1; 2,200,2; 2,300,2");
  check("SELECT a FROM t, u", "error 42702");
  check("SELECT t.z FROM t", "error 42703");
  check("SELECT z.a FROM t", "error 42P01");
  check("SELECT * FROM nowhere", "error 42P01");
  check("SELECT 1 FROM t, t", "error 42712");
  check("SELECT 1 FROM t x (p, q, r, s)", "error 42P10");
}

TEST_F(SqlQueries, Joins) {
  check("SELECT t.a, d FROM t JOIN u ON t.a = u.a AND d > b", "1,100; 2,200; 2,300");
  check("SELECT t.a, d FROM t LEFT JOIN u ON t.a = u.a AND t.a > 1 AND d < 300", "1,null; 2,200; 3,null");
  check("SELECT t.a, d FROM t LEFT JOIN u ON t.a = u.a WHERE d IS NULL", "3,null");
  check("SELECT * FROM t RIGHT JOIN u USING (a)",
        "1,10,x,100; 2,20,y,200; 2,20,y,300; 4,null,null,400; null,null,null,500");
  check("SELECT * FROM t NATURAL FULL JOIN u WHERE a IS DISTINCT FROM 2",
        "1,10,x,100; 3,null,x,null; 4,null,null,400; null,null,null,500");
  check("SELECT j.a FROM (t JOIN u USING (a)) j", "1; 2; 2");
  check("SELECT t.a, d FROM t JOIN u ON t.a + 1 = u.a * 2.0", "1,100; 3,200; 3,300");
  check("SELECT t.a, d FROM t JOIN u ON b - 9 IS NOT DISTINCT FROM u.a", "1,100; 3,500");
  check("SELECT x.a, y.a, d FROM t x, t y, u WHERE x.a = u.a AND y.a = u.a + 1", "1,2,100; 2,3,200; 2,3,300");
  check("SELECT t.a, d FROM t JOIN u ON d = (SELECT max(d) FROM u WHERE u.a = t.a)", "1,100; 2,300");
  check("SELECT * FROM t JOIN u USING (b)", "error 42703");
}

TEST_F(SqlQueries, Groups) {
  check("SELECT c, count(*), count(b), sum(b), max(a) FILTER (WHERE a < 3) FROM t GROUP BY c",
        "x,2,1,10,1; y,1,1,20,2");
  check("SELECT a % 2 AS p, a % 2 + 1, count(DISTINCT c), every(b > 10) FROM t GROUP BY p HAVING min(a) > 0",
        "0,1,1,t; 1,2,1,f");
  check("SELECT count(*), sum(a), avg(a) FROM t WHERE false", "0,null,null");
  check("SELECT * FROM (SELECT count(*) n FROM t) s WHERE false", "");
  check("SELECT 1 FROM t HAVING true", "1");
  check("SELECT a, b FROM t GROUP BY 1", "1,10; 2,20; 3,null");
  check("SELECT variance(a), stddev(a) FROM t", "1.00000000000000000000,1.00000000000000000000");
  check("SELECT b FROM t GROUP BY c", "error 42803");
  check("SELECT sum(sum(a)) FROM t", "error 42803");
  check("SELECT a FROM t WHERE count(*) > 1", "error 42803");
  check("SELECT count(*) FROM t GROUP BY 1", "error 42803");
  check("SELECT sum(c) FROM t", "error 42883");
}

TEST_F(SqlQueries, OrderAndLimits) {
  check("SELECT a FROM t ORDER BY b DESC", "3; 2; 1");
  check("SELECT a AS b FROM t ORDER BY b DESC LIMIT 2 OFFSET 1", "2; 1");
  check("SELECT a FROM t ORDER BY -b NULLS FIRST FETCH FIRST 2 ROWS ONLY", "3; 2");
  check("SELECT * FROM (SELECT a FROM t ORDER BY a LIMIT 2) s WHERE a > 1", "2");
  check("SELECT DISTINCT c FROM t ORDER BY 1 DESC LIMIT ALL", "y; x");
  check("SELECT DISTINCT ON (c) c, a FROM t ORDER BY c, a DESC", "x,3; y,2");
  check("SELECT DISTINCT c FROM t ORDER BY a", "error 42P10");
  check("SELECT DISTINCT ON (c) a FROM t ORDER BY a", "error 42P10");
  check("SELECT a FROM t ORDER BY 2", "error 42P10");
  check("SELECT a FROM t LIMIT -1", "error 2201W");
}

TEST_F(SqlQueries, RowNumbers) {
  check("SELECT a, row_number() OVER (PARTITION BY c ORDER BY a DESC), row_number() OVER (ORDER BY -a) FROM t",
        "1,2,3; 2,1,2; 3,1,1");
  check("SELECT * FROM (SELECT a, row_number() OVER (PARTITION BY c ORDER BY a) n FROM t) s WHERE n = 1", "1,1; 2,1");
  check("SELECT * FROM (SELECT a, row_number() OVER (ORDER BY a) n FROM t) s WHERE 3 > n AND a > 1", "2,2");
  check("SELECT a FROM (SELECT a, row_number() OVER (ORDER BY a) n FROM t) s WHERE n = 2", "2");
  check("SELECT c, row_number() OVER (ORDER BY count(*)) FROM t GROUP BY c", "x,2; y,1");
  check("SELECT a FROM t WHERE row_number() OVER () = 1", "error 42P20");
}

TEST_F(SqlQueries, SetOperations) {
  check("SELECT a FROM t UNION SELECT a FROM u ORDER BY 1 DESC LIMIT 3", "null; 4; 3");
  check("SELECT NULL UNION ALL SELECT 1.5 UNION ALL SELECT '2'", "1.5; 2; null");
  check("SELECT a FROM t INTERSECT SELECT a FROM u", "1; 2");
  check("SELECT a FROM u EXCEPT SELECT b - 9 FROM t", "2; 4");
  check("SELECT * FROM (SELECT a FROM t UNION ALL SELECT a FROM u) s WHERE a = 2", "2; 2; 2");
  check("SELECT 1 UNION SELECT 1, 2", "error 42601");
  check("SELECT a FROM t UNION SELECT c FROM t", "error 42804");
}

TEST_F(SqlQueries, ValuesAndWith) {
  check("VALUES (1, 'a'), (2.5, NULL), ((SELECT max(a) FROM t), 'c') ORDER BY column1 DESC", "3,c; 2.5,null; 1,a");
  check("WITH s (n) AS (SELECT a FROM t) SELECT x.n, y.n FROM s x, s y WHERE x.n = 1 AND y.n > 1", "1,2; 1,3");
  check("WITH t AS (SELECT a + 1 AS a FROM t), v AS (SELECT max(a) FROM t) SELECT * FROM v", "4");
  check("VALUES (1), (1, 2)", "error 42601");
  check("SELECT g FROM generate_series(5, 1, -2) g", "1; 3; 5");
  check("SELECT * FROM generate_series(timestamp '2024-01-31', '2024-03-30', interval '1 month')",
        "2024-01-31 00:00:00; 2024-02-29 00:00:00; 2024-03-29 00:00:00");
  check("SELECT count(*) FROM generate_series(2147483646, 2147483647)", "2");
}

}  // namespace
}  // namespace asterism::streams
