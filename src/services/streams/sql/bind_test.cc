#include "services/streams/sql/test_tables.h"
#include "services/streams/types/array.h"

namespace asterism::streams {
namespace {

using SqlStatements = TestTables;

TEST_F(SqlStatements, NamesColumns) {
  const auto answer = database.execute(
      "SELECT a, 1, 1::int, b::text, CASE WHEN true THEN 1 END, (SELECT max(d) FROM u), EXISTS (SELECT), user FROM t");
  std::string names;
  for (const Column& column : answer->columns) names += column.name + " ";
  EXPECT_EQ(names, "a ?column? int4 b case max exists user ");
}

TEST_F(SqlStatements, InfersParameters) {
  using enum Type;
  const auto inferred = [&](std::string_view sql) {
    Parameters parameters;
    EXPECT_TRUE(database.prepare(sql, parameters).has_value()) << sql;
    return parameters.types;
  };
  EXPECT_EQ(inferred("SELECT $1, $2::float8 FROM t WHERE a = $3 LIMIT $5"),
            (std::vector{text, float8, int4, text, int8}));
  EXPECT_EQ(inferred("SELECT 1 FROM t WHERE $1 IS NULL OR a IN ($1, $2) OR $3"), (std::vector{int4, int4, boolean}));
  EXPECT_EQ(inferred("INSERT INTO u SELECT $1, coalesce($2, 1 / 0)"), (std::vector{int8, int4}));
  EXPECT_EQ(inferred("UPDATE t SET c = $1 WHERE b BETWEEN $2 AND $3"), (std::vector{text, int4, int4}));
  check("SELECT $1", "error 42P02");
  EXPECT_EQ(database.run("SELECT a FROM t ORDER BY 1 LIMIT $1", {.types = {int2}, .values = Row{int64_t{2}}}), "1; 2");
}

TEST_F(SqlStatements, TakesArrayParameters) {
  const std::string_view sql = "SELECT a FROM t WHERE a = ANY ($1) AND c <> ALL ($2::text[])";
  Parameters parameters;
  ASSERT_TRUE(database.prepare(sql, parameters).has_value());
  EXPECT_EQ(parameters.types, (std::vector{array_of(Type::int4), array_of(Type::text)}));
  const Value numbers = make_array({int64_t{3}, Null(), int64_t{1}}), none = make_array({});
  parameters.values = Row{numbers, none};
  EXPECT_EQ(database.run(sql, parameters), "1; 3");
  EXPECT_EQ(database.run("SELECT $1", parameters), "{3,NULL,1}");
  parameters.values = Row{numbers, Null()};
  EXPECT_EQ(database.run(sql, parameters), "");
}

TEST_F(SqlStatements, SessionFunctionsAreConstants) {
  const std::map<std::string, std::string, std::less<>> settings = {{"TimeZone", "UTC"}};
  database.session.settings = &settings;
  check("SELECT now(), current_date, current_user, current_schema(), current_catalog, pg_typeof(1.5)",
        "2023-11-14 22:13:20+00,2023-11-14,ada,public,streams,numeric");
  check("SELECT current_setting('timezone'), current_setting('x', true)", "UTC,null");
  check("SELECT current_setting('x')", "error 42704");
  for (const char* value : {"now()", "current_date", "$1", "random()"})
    check(fmt::format("CREATE MATERIALIZED VIEW v AS SELECT {}", value), "error 0A000");
  for (const char* value : {"current_user", "$1", "random()"})
    check(fmt::format("CREATE VIEW v AS SELECT {}", value), "error 0A000");
  check("CREATE VIEW v AS SELECT now(), current_date; TABLE v", "2023-11-14 22:13:20+00,2023-11-14");
}

TEST_F(SqlStatements, DescribesTables) {
  const Relation table =
      database
          .bound<statement::Create>(
              "CREATE TABLE n (a int DEFAULT abs(-1) /* , */ NOT NULL, b timestamptz DEFAULT now(), c varchar(5), "
              "PRIMARY KEY (c, a)) WITH (topic = bids, start = -1, upsert, late = '4 s')")
          .relation;
  EXPECT_EQ(table.defaults, (std::vector<std::string>{"abs(-1)", "now()", ""}));
  EXPECT_EQ(table.primary_key, (std::vector<uint32_t>{2, 0}));
  EXPECT_EQ(table.columns[2], (Column{.name = "c", .limit = TypeLimit{.length = 5}, .not_null = true}));
  EXPECT_EQ(table.options, (RelationOptions{{"topic", "bids"}, {"start", "-1"}, {"upsert", "true"}, {"late", "4 s"}}));
  check("CREATE TABLE other.n ()", "error 3F000");
}

TEST_F(SqlStatements, DescribesViews) {
  const auto create = database.bound<statement::Create>(
      "CREATE MATERIALIZED VIEW m (x) WITH (topic = 'as') AS SELECT 'a' AS y FROM u, t ORDER BY d WITH DATA; SELECT 1");
  EXPECT_EQ(create.relation.definition, "SELECT 'a' AS y FROM u, t ORDER BY d");
  EXPECT_EQ(create.relation.columns, (Columns{{.name = "x"}}));
  EXPECT_EQ(create.relation.plan->operators.back().types, std::vector{Type::text});
  EXPECT_EQ(create.relation.uses, (std::vector<RelationId>{2, 1}));
}

TEST_F(SqlStatements, WritesNameWhatTheyReveal) {
  const auto used = [&](std::string_view sql) {
    std::string names;
    for (const auto& relation : database.bound<statement::Write>(sql).query.uses) names += relation->name;
    return names;
  };
  EXPECT_EQ(used("INSERT INTO t VALUES (1) ON CONFLICT DO NOTHING"), "");
  EXPECT_EQ(used("INSERT INTO t SELECT d FROM u"), "u");
  EXPECT_EQ(used("TRUNCATE t"), "");
  EXPECT_EQ(used("DELETE FROM t RETURNING a"), "t");
  EXPECT_EQ(used("UPDATE t SET b = 1 WHERE a IN (SELECT d FROM u)"), "ut");
  EXPECT_EQ(database.bound<statement::Explain>("EXPLAIN TABLE u").uses.size(), 1);
}

TEST_F(SqlStatements, DefaultsAreBoundForEachStatement) {
  check("CREATE TABLE n (a int, at date DEFAULT now())", "");
  check("INSERT INTO n VALUES (1) RETURNING at", "2023-11-14");
  database.session.now.us += 86'400'000'000;
  check("INSERT INTO n VALUES (1) RETURNING at", "2023-11-15");
  EXPECT_EQ(database.bound<statement::CopyIn>("COPY n (a) FROM STDIN").defaults, (Row{Null(), int64_t{8719}}));
  check("CREATE TABLE e (a int DEFAULT (SELECT 1))", "error 0A000");
  check("CREATE TABLE e (a int DEFAULT $1)", "error 42P02");
  check("CREATE TABLE e (a int NULL NOT NULL)", "error 42601");
}

TEST_F(SqlStatements, ViewsKnowWhetherTheyOnlyAppend) {
  const Columns columns = {{.name = "v", .type = Type::int4}};
  database.add({.kind = Relation::Kind::source, .name = "s", .columns = columns, .only_appends = true});
  const auto appends = [&](std::string_view query) {
    return database.bound<statement::Create>(fmt::format("CREATE MATERIALIZED VIEW m AS {}", query))
        .relation.only_appends;
  };
  EXPECT_TRUE(appends("SELECT v + 1 FROM s WHERE v > 0"));
  EXPECT_FALSE(appends("SELECT count(*) FROM s"));
  EXPECT_FALSE(appends("TABLE t"));
  EXPECT_TRUE(database.execute("DELETE FROM s").error().hint.contains("topic"));
}

TEST_F(SqlStatements, ReadsCopyOptions) {
  const auto in = database.bound<statement::CopyIn>("COPY t (c, a) FROM STDIN WITH CSV HEADER QUOTE '|'");
  EXPECT_EQ(in.columns, (std::vector<uint32_t>{2, 0}));
  EXPECT_TRUE(in.format.has_header && in.format.delimiter == ',' && in.format.escape == '|' && in.format.null.empty());
  EXPECT_EQ(database.bound<statement::Select>("COPY t TO STDOUT (FORMAT binary)").copy->kind, CopyFormat::Kind::binary);
  check("COPY t (b) TO STDOUT (HEADER false, NULL 'x')", "10; 20; null");
  check("COPY t TO STDOUT (FORMAT binary, DELIMITER ',')", "error 42601");
  check("COPY t TO STDOUT (DELIMITER 'a')", "error 22023");
}

TEST_F(SqlStatements, BindsSessionStatements) {
  const auto begin = database.bound<statement::Transaction>("BEGIN ISOLATION LEVEL READ COMMITTED, READ WRITE");
  EXPECT_EQ(begin.isolation, "read committed");
  EXPECT_EQ(begin.is_read_only, false);
  EXPECT_EQ(database.bound<statement::Transaction>("ROLLBACK TO s").savepoint, "s");
  EXPECT_EQ(database.bound<statement::Set>("SET x = -3, y, '', 1.5").value, "-3, y, , 1.5");
  EXPECT_EQ(database.bound<statement::Set>("RESET ALL").name, "");
  EXPECT_EQ(database.bound<statement::Declare>("DECLARE c CURSOR FOR SELECT * FROM changes(t)").rows.index(), 1);
  EXPECT_EQ(database.bound<statement::Fetch>("FETCH ALL c").count, std::nullopt);
  EXPECT_EQ(database.bound<statement::Release>("DEALLOCATE p").name, "p");
  EXPECT_EQ(database.bound<statement::Drop>("DROP VIEW IF EXISTS a, public.b CASCADE").missing.back(), "b");
  EXPECT_EQ(database.bound<statement::Alter>("ALTER TABLE t RENAME TO n").altered.name, "n");
  check("FETCH BACKWARD 1 c", "error 55000");
  check("REFRESH MATERIALIZED VIEW t", "error 42809");
}

TEST_F(SqlStatements, NothingIsIgnored) {
  for (const char* sql : {"SELECT * FROM t FOR UPDATE",
                          "SELECT a INTO n FROM t",
                          "SELECT sum(a) OVER (ROWS CURRENT ROW EXCLUDE TIES) FROM t",
                          "SELECT a FROM t ORDER BY a USING <",
                          "SELECT (SELECT max(b) FROM u) FROM t",
                          "SELECT c COLLATE \"de\" FROM t",
                          "SELECT '{{1}}'::int[]",
                          "UPDATE t SET b = d FROM u",
                          "DELETE FROM t USING u",
                          "CREATE TABLE n (a serial)",
                          "CREATE TABLE n (a int UNIQUE)",
                          "CREATE TABLE n (a int, CHECK (a > 0))",
                          "CREATE TEMP TABLE n ()",
                          "CREATE TEMPORARY TABLE n AS SELECT 1",
                          "CREATE OR REPLACE VIEW v AS SELECT 1",
                          "CREATE MATERIALIZED VIEW v AS SELECT 1 WITH NO DATA",
                          "CREATE UNIQUE INDEX ON t (b)",
                          "COPY t FROM 'file'",
                          "COPY t FROM STDIN WHERE a > 1",
                          "EXPLAIN ANALYZE DELETE FROM t",
                          "GRANT ALL ON t TO ada",
                          "PREPARE p AS SELECT 1",
                          "COMMIT AND CHAIN"})
    check(sql, "error 0A000");
}

}  // namespace
}  // namespace asterism::streams
