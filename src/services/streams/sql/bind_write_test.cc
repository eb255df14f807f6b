// The expected rows and codes are those of PostgreSQL 15.
#include "services/streams/sql/test_tables.h"

namespace asterism::streams {
namespace {

using SqlWrites = TestTables;

TEST_F(SqlWrites, Insert) {
  check("CREATE TABLE w (a int DEFAULT -1 NOT NULL, b varchar(3) DEFAULT 'x' || ',', c numeric(4, 1))", "");
  check("INSERT INTO w VALUES (1, 'a', 1.26), (2.6, DEFAULT, '2') RETURNING *", "1,a,1.3; 3,x,,2.0");
  check("INSERT INTO w (c) VALUES ((SELECT max(a) FROM t)) RETURNING a, b, c + 1", "-1,x,,4.0");
  check("INSERT INTO w DEFAULT VALUES RETURNING w.*", "-1,x,,null");
  check("INSERT INTO w SELECT '7', a FROM t WHERE a < 3 RETURNING *", "7,1,null; 7,2,null");
  check("INSERT INTO w (b) VALUES ('long')", "error 22001");
  check("INSERT INTO w (a) VALUES (true)", "error 42804");
  check("INSERT INTO w (a, b) VALUES (1)", "error 42601");
  check("INSERT INTO w VALUES (1, 'a', 1, 1)", "error 42601");
  check("INSERT INTO w (a, a) VALUES (1, 1)", "error 42701");
  check("INSERT INTO w (z) VALUES (1)", "error 42703");
}

TEST_F(SqlWrites, Conflicts) {
  check("INSERT INTO t VALUES (1, 0, 'n'), (5, 9, 'n'), (5, 1, 'n') ON CONFLICT DO NOTHING RETURNING *", "5,9,n");
  check("INSERT INTO t SELECT a, 0 FROM u WHERE a > 1 ON CONFLICT (a) DO NOTHING RETURNING a", "4");
  check("INSERT INTO t VALUES (1, 5) ON CONFLICT (a) DO UPDATE SET b = t.b + excluded.b RETURNING *", "1,15,x");
  check("INSERT INTO t VALUES (1), (2), (6) ON CONFLICT (a) DO UPDATE SET c = 'z' WHERE t.b > 15 RETURNING *",
        "2,20,z; 6,null,null");
  check("INSERT INTO t VALUES (1), (1) ON CONFLICT (a) DO UPDATE SET b = 0", "error 21000");
  check("INSERT INTO t VALUES (1) ON CONFLICT (a) DO UPDATE SET b = b", "error 42702");
  check("INSERT INTO t VALUES (1) ON CONFLICT (b) DO NOTHING", "error 42P10");
  check("SELECT a, b FROM t", "1,15; 2,20; 3,null; 4,0; 5,9; 6,null");
}

TEST_F(SqlWrites, UpdateAndDelete) {
  check("UPDATE t x SET b = a, a = b + 100 WHERE x.a IN (SELECT a FROM u) RETURNING *", "110,1,x; 120,2,y");
  check("UPDATE t SET b = (SELECT count(*) FROM u WHERE u.a < t.a), c = DEFAULT WHERE a = 3 RETURNING *", "3,3,null");
  check("UPDATE t SET b = 1, b = 2", "error 42601");
  check("UPDATE t SET b = sum(a)", "error 42803");
  check("DELETE FROM u WHERE NOT EXISTS (SELECT 1 FROM t WHERE t.b = u.a) RETURNING d", "400; 500");
  check("TRUNCATE u", "");
  check("SELECT count(*) FROM u", "0");
}

TEST_F(SqlWrites, Views) {
  check("CREATE VIEW v (n) AS SELECT a, b + 1 AS m FROM t ORDER BY c", "");
  check("CREATE MATERIALIZED VIEW m AS SELECT c, count(*) FROM t GROUP BY c", "");
  check("SELECT * FROM v x JOIN v y ON x.n + 1 = y.n", "1,11,2,21; 2,21,3,null");
  check("SELECT * FROM m WHERE c = 'x'", "x,2");
  check("INSERT INTO m VALUES ('a', 1)", "error 42809");
  check("CREATE VIEW e AS SELECT a, a FROM t", "error 42701");
  check("CREATE VIEW e (a, b) AS SELECT 1", "error 42601");
  check("CREATE TABLE e (a int PRIMARY KEY, PRIMARY KEY (a))", "error 42P16");
  check("CREATE TABLE e (a int, PRIMARY KEY (b))", "error 42703");
  check("CREATE TABLE e (a int DEFAULT 'x')", "error 22P02");
}

}  // namespace
}  // namespace asterism::streams
