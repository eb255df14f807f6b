// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlFrom = TestTables;

TEST_F(SqlFrom, ScopesOfJoins) {
  check("SELECT 1 FROM t, u JOIN u x ON x.a = t.a", "error 42P01");
  check("SELECT t.a FROM (t JOIN u USING (a)) j", "error 42P01");
  check("SELECT j.a, t.a, u.a FROM t FULL JOIN u USING (a) AS j WHERE d = 400", "4,null,4");
  check("SELECT * FROM t JOIN u USING (a) JOIN t x USING (a, c) WHERE d = 100", "1,x,10,100,10");
  check("SELECT * FROM (t JOIN u ON t.a = u.a) JOIN t x USING (a)", "error 42702");
  check("SELECT * FROM t JOIN u USING (a, a)", "error 42701");
  check("SELECT * FROM t JOIN (SELECT 'x' a) s USING (a)", "error 42804");
  check("SELECT count(*) FROM t NATURAL JOIN (SELECT d FROM u) s", "15");
  check("SELECT 1 FROM t JOIN u ON t.a", "error 42804");
  check("SELECT 1 FROM t JOIN u ON count(*) > 0", "error 42803");
}

TEST_F(SqlFrom, OuterJoins) {
  check("SELECT t.a, one FROM t LEFT JOIN (SELECT a, 1 one FROM u) s ON t.a = s.a WHERE one IS NULL", "3,null");
  check("SELECT t.a, d FROM t LEFT JOIN u ON false", "1,null; 2,null; 3,null");
  check("SELECT t.a, d FROM t FULL JOIN u ON t.a = u.a AND b > 10",
        "1,null; 2,200; 2,300; 3,null; null,100; null,400; null,500");
  check("SELECT t.a, d FROM t RIGHT JOIN u ON t.a = u.a AND d < 300 WHERE d <= 300", "1,100; 2,200; null,300");
  check("SELECT t.a, d, x.a FROM t LEFT JOIN (u JOIN t x ON x.b * 10 = d) ON t.a = u.a + 1",
        "1,null,null; 2,100,1; 3,200,2");
  check("SELECT t.a, count(d) FROM t LEFT JOIN u USING (a) GROUP BY t.a", "1,1; 2,2; 3,0");
}

TEST_F(SqlFrom, KeysOfOtherTypes) {
  check("SELECT * FROM (VALUES (1.0), (2.50)) x (v) JOIN (VALUES (1.00), (2.5)) y (w) ON v = w", "1.0,1.00; 2.50,2.5");
  check("SELECT a FROM t JOIN (VALUES (1::float4), (2.5)) y (w) ON a = w", "1");
  check("SELECT a FROM t JOIN (VALUES (3000000000), (2)) y (w) ON a = w", "2");
  check("SELECT * FROM (VALUES (''), (NULL)) x (v) JOIN (VALUES (''), (NULL)) y (w) ON v IS NOT DISTINCT FROM w",
        ",; null,null");
  check("SELECT * FROM (VALUES (0.0), (NULL)) x (v) JOIN (VALUES (0), (NULL)) y (w) ON v IS NOT DISTINCT FROM w",
        "0.0,0; null,null");
  check("SELECT 1 FROM (VALUES (date '2024-01-01')) x (v) JOIN (VALUES (timestamp '2024-01-01')) y (w) ON v = w", "1");
}

TEST_F(SqlFrom, RowsWithoutColumns) {
  check("SELECT count(*) FROM (SELECT FROM t) s", "3");
  check("SELECT count(*) FROM (SELECT FROM t UNION SELECT FROM u) s", "1");
  check("SELECT count(*) FROM (SELECT FROM t WHERE false UNION SELECT WHERE false) s", "0");
  check("SELECT count(*) FROM (SELECT FROM t INTERSECT SELECT FROM u) s", "1");
  check("SELECT count(*) FROM (SELECT FROM t EXCEPT SELECT FROM u) s", "0");
  check("SELECT count(*) FROM (SELECT FROM t LIMIT 2) s, (SELECT) r", "2");
  check("SELECT count(*) FROM (SELECT count(*) FROM t WHERE false) s", "1");
  check("SELECT *", "error 42601");
}

TEST_F(SqlFrom, CommonTables) {
  check("WITH s AS (SELECT 1), s AS (SELECT 2) TABLE s", "error 42712");
  check("WITH s (x, y) AS (SELECT 1) TABLE s", "error 42P10");
  check("WITH s AS (TABLE r), r AS (SELECT 1) TABLE s", "error 42P01");
  check("WITH s AS (SELECT 1) SELECT * FROM (WITH s AS (SELECT 2) TABLE s) x, s", "2,1");
  check("WITH t AS (SELECT 9 a) SELECT x.a, t.a FROM public.t x, t WHERE x.a = 1", "1,9");
  check("WITH s AS MATERIALIZED (SELECT 1 / 0) SELECT 1", "1");
  check("SELECT (WITH s AS (TABLE u) SELECT count(*) FROM s WHERE s.a = t.a) FROM t", "0; 1; 2");
  check("WITH s AS (SELECT 4 a) DELETE FROM u WHERE a IN (TABLE s) RETURNING *", "4,400");
}

}  // namespace
}  // namespace asterism::streams
