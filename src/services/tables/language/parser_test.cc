#include "services/tables/language/parser.h"
#include "engine/base/utf8.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/tables/language/lexer.h"

namespace asterism::cql {
namespace parser_test {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

template <class Body>
Body parsed(std::string_view text) {
  auto statement = parse(text);
  if (!statement) {
    ADD_FAILURE() << text << ": " << statement.error().message;
    return {};
  }
  if (!std::holds_alternative<Body>(statement->body)) {
    ADD_FAILURE() << text << ": another statement, " << statement->body.index();
    return {};
  }
  return std::get<Body>(statement->body);
}

std::string error_of(std::string_view text, const ParseLimits& limits = {}) {
  auto statement = parse(text, limits);
  return statement ? "" : statement.error().message;
}

/// A term in a notation that shows its kind.
std::string show(const Term& term) {
  std::string text;
  switch (term.kind) {
    case Term::Kind::null:
      return "null";
    case Term::Kind::marker:
      return fmt::format("?{}", term.marker);
    case Term::Kind::integer:
    case Term::Kind::boolean:
      return term.text;
    case Term::Kind::decimal:
      return "d" + term.text;
    case Term::Kind::string:
      return "'" + term.text + "'";
    case Term::Kind::uuid:
      return "u" + term.text;
    case Term::Kind::blob:
      return "0x" + term.text;
    case Term::Kind::duration:
      return "t" + term.text;
    case Term::Kind::list:
      text = "list";
      break;
    case Term::Kind::set:
      text = "set";
      break;
    case Term::Kind::map:
      text = "map";
      break;
    case Term::Kind::tuple:
      text = "tuple";
      break;
    case Term::Kind::udt:
      text = "udt";
      break;
    default:
      text = term.text;
  }
  text += "(";
  for (size_t i = 0; i < term.items.size(); ++i) {
    if (i > 0) text += " ";
    if (i < term.names.size()) text += term.names[i] + "=";
    text += show(term.items[i]);
  }
  return text + ")";
}

std::string show(const std::vector<Term>& terms) {
  std::string text;
  for (const Term& term : terms) text += (text.empty() ? "" : " ") + show(term);
  return text;
}

std::string show(const Relation& relation) {
  std::string text = relation.target == Relation::Target::token ? "token(" : "";
  for (const std::string& column : relation.columns) text += column + " ";
  if (relation.key) text += "[" + show(*relation.key) + "] ";
  text += std::string(to_string(relation.op)) + (relation.in_marker ? " all" : "");
  return text + (relation.values.empty() ? "" : " " + show(relation.values));
}

std::string show(const std::vector<Relation>& relations) {
  std::string text;
  for (const Relation& relation : relations) text += (text.empty() ? "" : " & ") + show(relation);
  return text;
}

std::string show(const Selector& selector) {
  std::string text = selector.name;
  if (selector.kind == Selector::Kind::count_all) text = "count*";
  if (selector.kind == Selector::Kind::cast) text = "cast:" + selector.type.text;
  if (selector.kind == Selector::Kind::field) text = "." + text;
  if (selector.kind == Selector::Kind::element) text = "[]";
  if (selector.constant) text += show(*selector.constant);
  if (!selector.arguments.empty()) {
    text += "(";
    for (const Selector& argument : selector.arguments) text += show(argument) + " ";
    text.back() = ')';
  }
  return text + (selector.alias.empty() ? "" : " as " + selector.alias);
}

std::string term_of(std::string_view text) {
  auto term = parse_term(text);
  return term ? show(*term) : term.error().message;
}

TEST(Terms, AllKinds) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"12", "12"},
      {"-12", "-12"},
      {"- 12", "-12"},
      {"1.5", "d1.5"},
      {"-1.", "d-1."},
      {"1e10", "d1e10"},
      {"1.5E-3", "d1.5E-3"},
      {"NaN", "dNaN"},
      {"-nan", "dNaN"},
      {"-infinity", "d-Infinity"},
      {"'it''s'", "'it's'"},
      {"$$it's$$", "'it's'"},
      {"''", "''"},
      {"TRUE", "true"},
      {"null", "null"},
      {"0xCAFE", "0xCAFE"},
      {"0x", "0x"},
      {"123e4567-e89b-42d3-a456-426614174000", "u123e4567-e89b-42d3-a456-426614174000"},
      {"abcdef12-e89b-42d3-a456-426614174000", "uabcdef12-e89b-42d3-a456-426614174000"},
      {"1y2mo3d4h", "t1y2mo3d4h"},
      {"-5us", "t-5us"},
      {"P1Y2M3DT4H", "tP1Y2M3DT4H"},
      {"PT5S", "tPT5S"},
      {"P3W", "tP3W"},
      {"-P0001-02-03T04:05:06", "t-P0001-02-03T04:05:06"},
      {"[1, 'a', []]", "list(1 'a' list())"},
      {"{}", "set()"},
      {"{1, 2}", "set(1 2)"},
      {"{'a': 1, 'b': {}}", "map('a' 1 'b' set())"},
      {"{a: 1, \"B\": 2}", "udt(a=1 B=2)"},
      {"(1, (2, null))", "tuple(1 tuple(2 null))"},
      {"(now(), 1)", "tuple(now() 1)"},
      {"(int) 5", "int(5)"},
      {"(map<text, frozen<set<int>>>) {}", "map<text, frozen<set<int>>>(set())"},
      {"now()", "now()"},
      {"ks.f(1, g(2))", "ks.f(1 g(2))"},
      {"token(1, 2)", "token(1 2)"},
      {"cast(1 as text)", "castastext(1)"},
      {"1 + 2 * 3 - 4", "-(+(1 *(2 3)) 4)"},
      {"-now()", "-(now())"},
      {"[?, :name]", "list(?0 ?1)"},
  };
  for (auto [text, expected] : cases) EXPECT_EQ(term_of(text), expected) << text;
}

TEST(Select, Everything) {
  auto select = parsed<Select>(
      "SELECT a, \"B\" AS b2, count(*), COUNT(1) AS n, max(c), writetime(v), ttl(v), token(a, b), "
      "cast(avg(x) AS double), toJson(m), ks.f(g(x), 1), m['k'], u.f, 5, now(), x + 1 * y "
      "FROM ks.Tbl WHERE a = 1 AND b IN (1, ?) AND c > 'x' AND d CONTAINS 1 AND e CONTAINS KEY 'k' AND f LIKE '%a' "
      "AND g IS NOT NULL AND token(a, b) >= token(?, 2) AND (c, d) > (1, 2) AND (c, d) IN ((1, 2), (?, ?)) "
      "AND (c, d) IN ? AND h IN :hs AND m['k'] = 3 AND i != 4 AND (j = 5) AND k BETWEEN 1 AND 2 "
      "GROUP BY a, b ORDER BY c DESC, d ASC, e PER PARTITION LIMIT 2 LIMIT ? ALLOW FILTERING;");
  EXPECT_EQ(select.table.keyspace, "ks");
  EXPECT_EQ(select.table.name, "tbl");
  std::vector<std::string> selectors;
  for (const Selector& selector : select.selectors) selectors.push_back(show(selector));
  EXPECT_THAT(selectors, ElementsAre("a", "B as b2", "count*", "count* as n", "max(c)", "writetime(v)", "ttl(v)",
                                     "token(a b)", "cast:double(avg(x))", "tojson(m)", "f(g(x) 1)", "[]'k'(m)", ".f(u)",
                                     "5", "now", "+(x *(1 y))"));
  EXPECT_EQ(select.selectors[10].name_keyspace, "ks");
  EXPECT_EQ(show(select.where),
            "a = 1 & b IN 1 ?0 & c > 'x' & d CONTAINS 1 & e CONTAINS KEY 'k' & f LIKE '%a' & g IS NOT NULL & "
            "token(a b >= token(?1 2) & c d > tuple(1 2) & c d IN tuple(1 2) tuple(?2 ?3) & c d IN all ?4 & "
            "h IN all ?5 & m ['k'] = 3 & i != 4 & j = 5 & k >= 1 & k <= 2");
  EXPECT_THAT(select.group_by, ElementsAre("a", "b"));
  ASSERT_EQ(select.order_by.size(), 3u);
  EXPECT_TRUE(select.order_by[0].descending);
  EXPECT_FALSE(select.order_by[1].descending);
  EXPECT_EQ(show(*select.per_partition_limit), "2");
  EXPECT_EQ(show(*select.limit), "?6");
  EXPECT_TRUE(select.allow_filtering);
}

TEST(Select, FlagsThatAreAlsoNames) {
  EXPECT_TRUE(parsed<Select>("SELECT JSON * FROM t").json);
  EXPECT_TRUE(parsed<Select>("SELECT json a FROM t").json);
  EXPECT_TRUE(parsed<Select>("SELECT DISTINCT a, b FROM t").distinct);
  auto both = parsed<Select>("SELECT JSON DISTINCT a FROM t");
  EXPECT_TRUE(both.json && both.distinct);
  EXPECT_EQ(show(parsed<Select>("SELECT json FROM t").selectors[0]), "json");
  EXPECT_EQ(show(parsed<Select>("SELECT distinct, b FROM t").selectors[0]), "distinct");
  EXPECT_EQ(show(parsed<Select>("SELECT json AS j FROM t").selectors[0]), "json as j");
  EXPECT_EQ(show(parsed<Select>("SELECT key, ttl, count, date, type FROM t").selectors[1]), "ttl");
}

TEST(Select, CommentsAndFolding) {
  auto select = parsed<Select>("-- one\n// two\nSeLeCt /* three\n * */ \"A\"\"b\" FROM T -- end");
  EXPECT_EQ(select.selectors[0].name, "A\"b");
  EXPECT_EQ(select.table.name, "t");
  EXPECT_EQ(select.table.at, (Position{4, 19}));
}

TEST(Markers, AreNumberedInOrderAndKeepNames) {
  auto statement = parse("UPDATE t USING TTL ? AND TIMESTAMP :Ts SET v = ?, m[:k] = :\"K\" WHERE p IN ? IF v = ?");
  ASSERT_TRUE(statement.has_value()) << statement.error().message;
  std::vector<std::string> names;
  for (const BindMarker& marker : statement->markers) names.push_back(marker.name);
  EXPECT_THAT(names, ElementsAre("", "ts", "", "k", "K", "", ""));
  EXPECT_EQ(statement->markers[1].at, (Position{1, 36}));
}

TEST(Insert, Forms) {
  auto insert = parsed<Insert>("INSERT INTO t (a, b) VALUES (1, {'x'}) IF NOT EXISTS USING TIMESTAMP 5 AND TTL ?");
  EXPECT_THAT(insert.columns, ElementsAre("a", "b"));
  EXPECT_EQ(show(insert.values), "1 set('x')");
  EXPECT_TRUE(insert.if_not_exists);
  EXPECT_EQ(show(*insert.using_.timestamp), "5");
  EXPECT_EQ(show(*insert.using_.ttl), "?0");
  auto json = parsed<Insert>("INSERT INTO t JSON '{\"a\": 1}' DEFAULT UNSET IF NOT EXISTS");
  EXPECT_EQ(show(*json.json), "'{\"a\": 1}'");
  EXPECT_TRUE(json.json_default_unset && json.if_not_exists);
  EXPECT_FALSE(parsed<Insert>("INSERT INTO t JSON ? DEFAULT NULL").json_default_unset);
}

TEST(Update, Assignments) {
  auto update = parsed<Update>(
      "UPDATE t SET a = 1, b = b + 2, b2 = b2 -3, l = [1] + l, m[1] = 'x', s -= {1}, c += 5, n = now(), u.f = 1 "
      "WHERE p = 1 AND q = 2 IF a = 1 AND m['k'] IN (1, 2) AND b != null");
  struct Expected {
    Assignment::Kind kind;
    std::string_view value;
  };
  using Kind = Assignment::Kind;
  const Expected expected[] = {{Kind::set, "1"},           {Kind::append, "2"},    {Kind::remove, "3"},
                               {Kind::prepend, "list(1)"}, {Kind::element, "'x'"}, {Kind::remove, "set(1)"},
                               {Kind::append, "5"},        {Kind::set, "now()"},   {Kind::field, "1"}};
  ASSERT_EQ(update.assignments.size(), std::size(expected));
  for (size_t i = 0; i < std::size(expected); ++i) {
    EXPECT_EQ(update.assignments[i].kind, expected[i].kind) << i;
    EXPECT_EQ(show(update.assignments[i].value), expected[i].value) << i;
  }
  EXPECT_EQ(show(update.conditions), "a = 1 & m ['k'] IN 1 2 & b != null");
  EXPECT_TRUE(parsed<Update>("UPDATE t SET a = 1 WHERE p = 1 IF EXISTS").if_exists);
}

TEST(Delete, Forms) {
  auto whole = parsed<Delete>("DELETE FROM t USING TIMESTAMP ? WHERE p = 1 AND c > 2 AND c <= 5");
  EXPECT_TRUE(whole.deletions.empty());
  EXPECT_EQ(show(whole.where), "p = 1 & c > 2 & c <= 5");
  auto parts = parsed<Delete>("DELETE a, m['k'], u.f FROM t WHERE p = 1 IF EXISTS");
  ASSERT_EQ(parts.deletions.size(), 3u);
  EXPECT_EQ(show(*parts.deletions[1].key), "'k'");
  EXPECT_EQ(parts.deletions[2].field, "f");
  EXPECT_TRUE(parts.if_exists);
}

TEST(Batch, Kinds) {
  auto batch = parsed<Batch>(
      "BEGIN UNLOGGED BATCH USING TIMESTAMP 9 INSERT INTO t (a) VALUES (1); UPDATE t SET a = 1 WHERE p = 1 IF EXISTS "
      "DELETE FROM t WHERE p = 1; APPLY BATCH;");
  EXPECT_EQ(batch.kind, Batch::Kind::unlogged);
  EXPECT_EQ(batch.statements.size(), 3u);
  EXPECT_EQ(show(*batch.using_.timestamp), "9");
  EXPECT_EQ(parsed<Batch>("BEGIN COUNTER BATCH APPLY BATCH").kind, Batch::Kind::counter);
  EXPECT_EQ(parsed<Batch>("BEGIN BATCH APPLY BATCH").kind, Batch::Kind::logged);
}

TEST(CreateTable, Everything) {
  auto table = parsed<CreateTable>(
      "CREATE TABLE IF NOT EXISTS ks.t (a int, b text, \"C\" timeuuid, s MAP<text,frozen<list<int>>> static, v "
      "varchar, "
      "tp tuple<int, frozen<set<text>>>, PRIMARY KEY ((a, b), \"C\", v)) WITH CLUSTERING ORDER BY (\"C\" DESC, v ASC) "
      "AND COMPACT STORAGE AND comment = 'it''s' AND gc_grace_seconds = 10 AND bloom_filter_fp_chance = 0.01 "
      "AND caching = {'keys': 'ALL', 'n': 5} AND nested = {'a': {'b': -1.5}} AND cdc = true AND mode = all");
  EXPECT_TRUE(table.if_not_exists);
  EXPECT_THAT(table.partition_key, ElementsAre("a", "b"));
  EXPECT_THAT(table.clustering_key, ElementsAre("C", "v"));
  EXPECT_EQ(table.primary_keys, 1);
  ASSERT_EQ(table.columns.size(), 6u);
  EXPECT_EQ(table.columns[3].type.text, "map<text, frozen<list<int>>>");
  EXPECT_TRUE(table.columns[3].is_static);
  EXPECT_EQ(table.columns[4].type.text, "text");
  EXPECT_EQ(table.columns[5].type.text, "tuple<int, frozen<set<text>>>");
  ASSERT_EQ(table.clustering_order.size(), 2u);
  EXPECT_TRUE(table.clustering_order[0].descending);
  EXPECT_TRUE(table.compact_storage);
  ASSERT_EQ(table.options.size(), 7u);
  EXPECT_EQ(show(table.options[0].second), "'it's'");
  EXPECT_EQ(show(table.options[3].second), "map('keys' 'ALL' 'n' 5)");
  EXPECT_EQ(show(table.options[4].second), "map('a' map('b' d-1.5))");
  EXPECT_EQ(show(table.options[6].second), "'all'");
  EXPECT_THAT(parsed<CreateTable>("CREATE COLUMNFAMILY t (k int PRIMARY KEY)").partition_key, ElementsAre("k"));
}

TEST(Schema, KeyspacesAndTables) {
  auto keyspace = parsed<CreateKeyspace>(
      "CREATE KEYSPACE IF NOT EXISTS \"Ks\" WITH replication = {'class': 'SimpleStrategy', 'replication_factor': 3} "
      "AND "
      "durable_writes = false");
  EXPECT_EQ(keyspace.name, "Ks");
  EXPECT_EQ(show(keyspace.options[0].second), "map('class' 'SimpleStrategy' 'replication_factor' 3)");
  EXPECT_EQ(show(keyspace.options[1].second), "false");
  EXPECT_EQ(parsed<AlterKeyspace>("ALTER KEYSPACE k WITH durable_writes = true").options.size(), 1u);
  for (std::string_view text :
       {"CREATE TABLE t (id int PRIMARY KEY, v text,)", "CREATE TABLE t (id int PRIMARY KEY,, v text, ,)"})
    EXPECT_EQ(parsed<CreateTable>(text).columns.size(), 2u) << text;
  EXPECT_TRUE(parsed<DropKeyspace>("DROP KEYSPACE IF EXISTS k").if_exists);
  EXPECT_TRUE(parsed<DropTable>("DROP TABLE IF EXISTS k.t").if_exists);
  EXPECT_EQ(parsed<Truncate>("TRUNCATE TABLE k.t").table.name, "t");
  EXPECT_EQ(parsed<Truncate>("TRUNCATE t").table.name, "t");
  EXPECT_EQ(parsed<Use>("USE \"K\"").keyspace, "K");
}

TEST(Schema, AlterTable) {
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t ADD a int, b list<text> static").add.size(), 2u);
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t ADD (a int, b text)").add.size(), 2u);
  EXPECT_TRUE(parsed<AlterTable>("ALTER TABLE IF EXISTS t ADD IF NOT EXISTS a int").column_if_exists);
  EXPECT_THAT(parsed<AlterTable>("ALTER TABLE t DROP a, b").drop, ElementsAre("a", "b"));
  EXPECT_EQ(show(*parsed<AlterTable>("ALTER TABLE t DROP (a) USING TIMESTAMP 5").drop_timestamp), "5");
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t RENAME a TO b AND c TO d").rename.size(), 2u);
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t WITH comment = 'x' AND cdc = true").options.size(), 2u);
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t ALTER a TYPE blob").action, AlterTable::Action::alter_type);
  EXPECT_EQ(parsed<AlterTable>("ALTER TABLE t DROP COMPACT STORAGE").action, AlterTable::Action::drop_compact_storage);
}

TEST(Schema, UnsupportedStatementsAreNamed) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"CREATE OR REPLACE FUNCTION f (x int) RETURNS NULL ON NULL INPUT RETURNS int LANGUAGE java AS $$ a; b $$",
       "CREATE FUNCTION"},
      {"DROP FUNCTION f", "DROP FUNCTION"},
      {"CREATE AGGREGATE a (int) SFUNC f STYPE int", "CREATE AGGREGATE"},
      {"CREATE TRIGGER t ON x USING 'c'", "CREATE TRIGGER"},
      {"ADD IDENTITY 'x' TO ROLE r", "ADD IDENTITY"},
  };
  for (auto [text, what] : cases) EXPECT_EQ(parsed<Unsupported>(text).what, what) << text;
  auto function = parsed<Unsupported>("DROP FUNCTION IF EXISTS ks.address");
  EXPECT_EQ(function.name.keyspace, "ks");
  EXPECT_EQ(function.name.name, "address");
}

template <class Body>
Body parsed_role(std::string_view text) {
  auto statement = parsed<RoleStatement>(text);
  if (std::holds_alternative<Body>(statement.body)) return std::get<Body>(statement.body);
  ADD_FAILURE() << text << ": another statement, " << statement.body.index();
  return {};
}

TEST(Roles, CreateAlterDrop) {
  auto create = parsed_role<CreateRole>(
      "CREATE ROLE IF NOT EXISTS Ada WITH PASSWORD = 'it''s' AND LOGIN = true AND SUPERUSER = false AND "
      "OPTIONS = {'a': 'b'} AND ACCESS TO ALL DATACENTERS;");
  EXPECT_EQ(create.name, "ada");
  EXPECT_TRUE(create.if_not_exists);
  EXPECT_EQ(create.options.password, "it's");
  EXPECT_EQ(create.options.login, true);
  EXPECT_EQ(create.options.superuser, false);
  EXPECT_EQ(create.options.options->items.size(), 2u);
  EXPECT_EQ(parsed_role<CreateRole>("CREATE ROLE \"Ada\"").name, "Ada");
  EXPECT_EQ(parsed_role<CreateRole>("CREATE ROLE 'Ada L'").name, "Ada L");
  auto user = parsed_role<CreateRole>("CREATE USER Ada WITH PASSWORD 'x' SUPERUSER");
  EXPECT_EQ(user.name, "Ada");
  EXPECT_EQ(user.options.login, true);
  EXPECT_EQ(user.options.superuser, true);
  EXPECT_EQ(parsed_role<AlterRole>("ALTER USER ada NOSUPERUSER").options.superuser, false);
  EXPECT_EQ(parsed_role<AlterRole>("ALTER ROLE IF EXISTS ada WITH PASSWORD = 'x'").options.password, "x");
  EXPECT_TRUE(parsed_role<DropRole>("DROP ROLE IF EXISTS ada").if_exists);
  EXPECT_EQ(parsed_role<DropRole>("DROP USER 'ada'").name, "ada");
}

TEST(Roles, GrantRevokeList) {
  auto grant = parsed_role<GrantPermissions>("GRANT SELECT, MODIFY PERMISSION ON TABLE ks.t TO ada");
  EXPECT_EQ(grant.permissions, (PermissionSet{Permission::read, Permission::write}));
  EXPECT_EQ(grant.on.kind, ResourceName::Kind::table);
  EXPECT_EQ(grant.on.name.keyspace, "ks");
  EXPECT_EQ(grant.role, "ada");
  EXPECT_FALSE(grant.revoke);
  auto revoke = parsed_role<GrantPermissions>("REVOKE ALL PERMISSIONS ON ALL KEYSPACES FROM ada");
  EXPECT_EQ(revoke.permissions.bits(), 0xffu);
  EXPECT_EQ(revoke.on.kind, ResourceName::Kind::all_keyspaces);
  EXPECT_TRUE(revoke.revoke);
  EXPECT_EQ(parsed_role<GrantPermissions>("GRANT ALTER ON ALL ROLES TO x").on.kind, ResourceName::Kind::all_roles);
  EXPECT_EQ(parsed_role<GrantPermissions>("GRANT DROP ON ROLE y TO x").on.kind, ResourceName::Kind::role);
  EXPECT_EQ(parsed_role<GrantPermissions>("GRANT DROP ON KEYSPACE y TO x").on.kind, ResourceName::Kind::keyspace);
  EXPECT_EQ(parsed_role<GrantPermissions>("GRANT DROP ON role TO x").on.kind, ResourceName::Kind::table);
  auto role = parsed_role<GrantRole>("GRANT clerks TO 'Ada'");
  EXPECT_EQ(role.role, "clerks");
  EXPECT_EQ(role.member, "Ada");
  EXPECT_TRUE(parsed_role<GrantRole>("REVOKE all FROM ada").revoke) << "a role may be called all";
  EXPECT_FALSE(parsed_role<ListRoles>("LIST ROLES OF ada NORECURSIVE").recursive);
  EXPECT_TRUE(parsed_role<ListRoles>("LIST USERS").users);
  auto list = parsed_role<ListPermissions>("LIST SELECT PERMISSION ON ks.t OF ada");
  EXPECT_EQ(list.permissions, PermissionSet{Permission::read});
  EXPECT_TRUE(list.on && list.of && list.recursive);
  EXPECT_EQ(parsed_role<ListPermissions>("LIST ALL PERMISSIONS OF ada").of, "ada");
}

TEST(Roles, Errors) {
  for (auto text :
       {"CREATE ROLE", "CREATE ROLE ?", "CREATE ROLE a WITH PASSWORD 'x'", "CREATE ROLE a WITH PASSWORD = x",
        "CREATE ROLE a WITH PASSWORD = 'x' AND PASSWORD = 'y'", "CREATE ROLE a WITH LOGIN = 1", "CREATE ROLE a b",
        "CREATE ROLE a WITH HASHED PASSWORD = 'x'", "CREATE USER \"A\" WITH PASSWORD 'x'", "GRANT SELECT ON TO a",
        "GRANT SELECT ON t FROM a", "REVOKE a TO b", "GRANT SELECT, TO a", "LIST", "LIST x", "LIST ROLES OF",
        "GRANT FLY ON t TO a", "DROP ROLE IF a", "ALTER ROLE a WITH OPTIONS = 'x'"})
    EXPECT_NE(error_of(text), "") << text;
}

TEST(Describe, Forms) {
  using Kind = Describe::Kind;
  const std::pair<std::string_view, Kind> cases[] = {
      {"DESCRIBE KEYSPACES", Kind::keyspaces},
      {"DESC TABLES", Kind::tables},
      {"DESCRIBE TYPES", Kind::types},
      {"DESCRIBE FUNCTIONS", Kind::functions},
      {"DESCRIBE CLUSTER", Kind::cluster},
      {"DESCRIBE SCHEMA", Kind::schema},
      {"DESCRIBE FULL SCHEMA", Kind::schema},
      {"DESCRIBE KEYSPACE", Kind::keyspace},
      {"DESCRIBE KEYSPACE x", Kind::keyspace},
      {"DESCRIBE ONLY KEYSPACE x", Kind::keyspace},
      {"DESCRIBE TABLE a.b", Kind::table},
      {"DESCRIBE TYPE a.b", Kind::type},
      {"DESCRIBE INDEX i", Kind::index},
      {"DESCRIBE MATERIALIZED VIEW v", Kind::materialized_view},
      {"DESCRIBE x", Kind::any},
      {"DESCRIBE \"K\".tables", Kind::any},
      {"DESCRIBE tables.t", Kind::any},
  };
  for (auto [text, kind] : cases) EXPECT_EQ(parsed<Describe>(text).kind, kind) << text;
  auto describe = parsed<Describe>("DESCRIBE TABLE a.b WITH INTERNALS;");
  EXPECT_TRUE(describe.internals);
  EXPECT_EQ(describe.name.keyspace, "a");
  EXPECT_TRUE(parsed<Describe>("DESC FULL SCHEMA").full);
}

TEST(Errors, HaveCassandrasForm) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {"SELECT * FORM t", "line 1:9 mismatched input 'FORM' expecting K_FROM (SELECT * [FORM]...)"},
      {"SELECT * FROM", "line 1:13 no viable alternative at input '<EOF>'"},
      {"", "line 1:0 no viable alternative at input '<EOF>'"},
      {"SELEC * FROM t", "line 1:0 no viable alternative at input 'SELEC' ([SELEC]...)"},
      {"SELECT *\nFROM t\nWHER a = 1", "line 3:0 mismatched input 'WHER' expecting EOF (SELECT *FROM t[WHER]...)"},
      {"INSERT INTO t (a) VALUES (1", "line 1:27 mismatched input '<EOF>' expecting ')'"},
      {"SELECT * FROM t WHERE a = b", "line 1:27 no viable alternative at input '<EOF>'"},
      {"SELECT * FROM select", "line 1:14 no viable alternative at input 'select' (SELECT * FROM [select])"},
      {"SELECT a FROM t WHERE a ~ 1", "line 1:24 no viable alternative at input '~' (...t WHERE a [~]...)"},
      {"SELECT 'abc FROM t", "line 1:7 no viable alternative at input ''' (SELECT [']...)"},
      {"SELECT a /* FROM t", "line 1:9 mismatched input '/*' expecting K_FROM (SELECT a [/*]...)"},
      {"UPDATE t SET a = b + 1 WHERE p = 1",
       "line 1:17 Only expressions of the form X = X + <value> are supported. (...t SET a = [b]...)"},
      {"SELECT * FROM ?", "line 1:14 Bind variables cannot be used for names (SELECT * FROM [?])"},
  };
  for (auto [text, expected] : cases) {
    std::string error = error_of(text);
    if (text.starts_with("SELECT a FROM t WHERE a ~") || text.starts_with("UPDATE t")) {
      EXPECT_EQ(error.substr(0, error.find(" (")), expected.substr(0, expected.find(" ("))) << text;
    } else {
      EXPECT_EQ(error, expected) << text;
    }
  }
}

TEST(Errors, StatementsAreText) {
  EXPECT_EQ(error_of("SELECT \"\xff\" FROM t"), "The statement is not valid UTF-8");
  EXPECT_TRUE(parse("SELECT \"\xc3\xa4\" FROM t").has_value());
}

TEST(Errors, WrongStatementsAreRefused) {
  for (std::string_view bad : {"SELECT FROM t",
                               "SELECT a, FROM t",
                               "SELECT * FROM t WHERE",
                               "SELECT * FROM t LIMIT 'a'",
                               "SELECT * FROM t ALLOW",
                               "INSERT INTO t VALUES (1)",
                               "INSERT INTO t () VALUES ()",
                               "UPDATE t SET a = 1",
                               "DELETE a, FROM t WHERE p = 1",
                               "DELETE FROM t",
                               "BEGIN BATCH SELECT * FROM t APPLY BATCH",
                               "CREATE TABLE t (a)",
                               "CREATE TABLE t ()",
                               "CREATE TABLE t (, a int)",
                               "CREATE TABLE t (a int PRIMARY KEY (a,))",
                               "CREATE KEYSPACE k",
                               "CREATE KEYSPACE k WITH a = ?",
                               "CREATE KEYSPACE k WITH a = {'b': ?}",
                               "CREATE TABLE t (a int PRIMARY KEY) WITH a = 1 AND a = 2",
                               "USE",
                               "TRUNCATE",
                               "DROP TABLE",
                               "SELECT * FROM t; SELECT * FROM t",
                               "SELECT \"\" FROM \"",
                               "CREATE x y",
                               "SELECT * FROM t WHERE a IN 1",
                               "SELECT * FROM t WHERE (a, b) > 1",
                               "{",
                               "SELECT $$a FROM t",
                               "?",
                               "UPDATE t SET a = [1] + b WHERE p = 1",
                               "SELECT * FROM a.b.c",
                               "INSERT INTO t (a) VALUES (1) USING TTL 1 AND TTL 2"}) {
    auto statement = parse(bad);
    ASSERT_FALSE(statement.has_value()) << bad;
    EXPECT_THAT(statement.error().message, HasSubstr("line ")) << bad;
    EXPECT_EQ(statement.error().code, ErrorCode::invalid_argument) << bad;
  }
}

std::string repeat(std::string_view text, size_t count) {
  std::string result;
  for (size_t i = 0; i < count; ++i) result += text;
  return result;
}

TEST(Errors, ShowWholeCharacters) {
  EXPECT_EQ(error_of("SELECT l\xc3\xa4nge FROM system.local"),
            "line 1:8 mismatched input '\xc3\xa4' (U+00E4) expecting K_FROM (SELECT l[\xc3\xa4]...)");
  EXPECT_THAT(error_of("SELECT * FROM t WHERE a = '\xc3\xa4\xf0\x9f\x8c\x9f' \xc2\xa0 AND b = 1"),
              HasSubstr("line 1:31 no viable alternative at input '\xc2\xa0' (U+00A0)"));
  EXPECT_THAT(error_of("SELECT * FROM t WHERE a = \xe2\x80\x9cx\xe2\x80\x9d"), HasSubstr("'\xe2\x80\x9c' (U+201C)"));
  // Whatever is cut, is cut between characters.
  const std::string stars = repeat("\xf0\x9f\x8c\x9f", 200);
  for (size_t shift = 0; shift < 4; ++shift) {
    const std::string text = std::string(shift, 'a') + stars;
    for (const std::string& statement : {std::string(text), "SELECT '" + text + "' x y", "SELECT \"" + text + "\" 'b'",
                                         "SELECT a FROM t WHERE b = '" + text + "' '" + text + "'"}) {
      const std::string error = error_of(statement);
      EXPECT_TRUE(is_utf8(error)) << error;
      EXPECT_LT(error.size(), 1000u);
    }
  }
}

TEST(Limits, DeepInputIsRefusedQuickly) {
  for (std::string_view open : {"[", "{", "(", "- ", "(int)", "f(", "cast(", "{a:", "{1:", "1+", "1*", "-(", "[["}) {
    auto statement = parse("INSERT INTO t (a) VALUES (" + repeat(open, 100000));
    ASSERT_FALSE(statement.has_value()) << open;
    EXPECT_EQ(statement.error().code, ErrorCode::too_large) << open << statement.error().message;
  }
  for (std::string_view open : {"f(", "cast(", "[", "a[", "a+", "a*", "a."}) {
    auto statement = parse("SELECT a" + std::string(open) + repeat(open, 100000));
    EXPECT_FALSE(statement.has_value()) << open;
  }
  EXPECT_FALSE(parse("SELECT a FROM t WHERE " + repeat("(", 100000)).has_value());
  EXPECT_FALSE(parse("CREATE TABLE t (a " + repeat("list<", 100000)).has_value());
  EXPECT_FALSE(parse("CREATE KEYSPACE k WITH a = " + repeat("{1:", 100000)).has_value());
  EXPECT_TRUE(parse("INSERT INTO t (a) VALUES (" + repeat("[", 50) + repeat("]", 50) + ")").has_value());
}

TEST(Limits, SizeTermsAndMarkers) {
  ParseLimits limits{.max_size_bytes = 100, .max_depth = 64, .max_terms = 20, .max_markers = 2};
  EXPECT_EQ(parse(std::string(101, ' '), limits).error().code, ErrorCode::too_large);
  EXPECT_THAT(error_of("SELECT * FROM t WHERE a = [?, ?, ?]", limits), HasSubstr("more than 2 bind markers"));
  EXPECT_THAT(error_of("SELECT * FROM t WHERE a = [1,2,3,4,5,6,7,8,9,1,2,3,4,5,6,7,8,9]", limits),
              HasSubstr("more than 20 terms"));
  EXPECT_TRUE(parse("SELECT * FROM t WHERE a = [?, ?]", limits).has_value());
}

TEST(Names, Quoting) {
  EXPECT_EQ(quote_identifier("abc_1"), "abc_1");
  EXPECT_EQ(quote_identifier("Abc"), "\"Abc\"");
  EXPECT_EQ(quote_identifier("a\"b"), "\"a\"\"b\"");
  EXPECT_EQ(quote_identifier("select"), "\"select\"");
  EXPECT_EQ(quote_identifier("key"), "key");
  EXPECT_EQ(quote_identifier("1a"), "\"1a\"");
  EXPECT_EQ(quote_string("it's"), "'it''s'");
}

TEST(Statement, CopiesStandOnTheirOwn) {
  Statement copy;
  {
    std::string text = "SELECT a FROM t WHERE a = 'long enough to leave the small string behind' AND b = ?";
    auto statement = parse(text);
    ASSERT_TRUE(statement.has_value());
    copy = *statement;
    text.assign(text.size(), 'x');
  }
  EXPECT_EQ(show(std::get<Select>(copy.body).where), "a = 'long enough to leave the small string behind' & b = ?0");
}

}  // namespace parser_test
}  // namespace asterism::cql
