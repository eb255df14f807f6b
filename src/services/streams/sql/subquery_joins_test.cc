// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlSubqueries = TestTables;

TEST_F(SqlSubqueries, Scalar) {
  check("SELECT a, (SELECT max(d) FROM u), (SELECT d FROM u WHERE false) FROM t WHERE a < 3", "1,500,null; 2,500,null");
  check("SELECT (SELECT d FROM u)", "error 21000");
  check("SELECT (SELECT a, d FROM u)", "error 42601");
  check("SELECT a FROM t WHERE (SELECT min(a) FROM u) BETWEEN a - 1 AND a", "1; 2");
  check("SELECT c, sum(a + (SELECT 1)) FROM t GROUP BY c HAVING count(*) > (SELECT 1)", "x,6");
}

TEST_F(SqlSubqueries, NullsOfIn) {
  check("SELECT a, a IN (SELECT a FROM u), a NOT IN (SELECT a FROM u WHERE a > 1) FROM t", "1,t,t; 2,t,f; 3,null,t");
  check("SELECT a, b IN (SELECT 10), b NOT IN (SELECT d FROM u WHERE false) FROM t", "1,t,t; 2,f,t; 3,null,t");
  check("SELECT a FROM t WHERE a NOT IN (SELECT a FROM u)", "");
  check("SELECT a, (a, b * 10) IN (SELECT a, d FROM u) FROM t", "1,t; 2,t; 3,null");
  check("SELECT a, b < ALL (SELECT d FROM u), a > ANY (SELECT a FROM u) FROM t", "1,t,null; 2,t,t; 3,null,t");
  check("SELECT a FROM t WHERE a IN (SELECT a, d FROM u)", "error 42601");
}

TEST_F(SqlSubqueries, CorrelatedTests) {
  check("SELECT a FROM t WHERE EXISTS (SELECT * FROM u WHERE u.a = t.a AND d > 100)", "2");
  check("SELECT a FROM t WHERE NOT EXISTS (SELECT 1 FROM u WHERE u.a > t.a + 1)", "3");
  check("SELECT a, b * 10 IN (SELECT d FROM u WHERE u.a <= t.a) FROM t", "1,t; 2,t; 3,null");
  check("SELECT a, a NOT IN (SELECT count(*) FROM u WHERE u.a = t.a) FROM t", "1,f; 2,f; 3,t");
  check("SELECT a FROM t WHERE EXISTS (SELECT u.a FROM u WHERE d > b GROUP BY 1 HAVING count(*) = t.a)", "1; 2");
}

TEST_F(SqlSubqueries, CorrelatedValues) {
  check("SELECT a, (SELECT count(*) FROM u WHERE u.a = t.a), (SELECT sum(d) + b FROM u WHERE u.a < t.a) FROM t",
        "1,1,null; 2,2,120; 3,0,null");
  check("SELECT a, (SELECT count(*) FROM u WHERE b IS NULL) FROM t", "1,0; 2,0; 3,5");
  check("SELECT a, (SELECT d FROM u WHERE u.a = t.a ORDER BY d DESC LIMIT 1) FROM t", "1,100; 2,300; 3,null");
  check("SELECT (SELECT d FROM u WHERE u.a = t.a) FROM t", "error 21000");
  check("SELECT c, (SELECT count(*) FROM t x WHERE x.c <= t.c) FROM t GROUP BY c", "x,2; y,3");
  check("SELECT c, (SELECT b) FROM t GROUP BY c", "error 42803");
  check("SELECT a, (SELECT count(*) FROM u WHERE EXISTS (SELECT 1 FROM t x WHERE x.a = u.a AND x.a < t.a)) FROM t",
        "1,0; 2,1; 3,3");
}

}  // namespace
}  // namespace asterism::streams
