#include <gmock/gmock.h>

#include "services/streams/flow/test_flow.h"

namespace asterism::streams {
namespace {

class CatalogChanges : public testing::Test, public TestSchema {
 protected:
  CatalogChanges() {
    define(
        "CREATE TABLE a (n int) WITH (topic = 'a'); CREATE TABLE b (n int) WITH (topic = 'b'); CREATE TABLE t (n int);"
        "CREATE MATERIALIZED VIEW of_a AS SELECT sum(n) FROM a; CREATE MATERIALIZED VIEW of_b AS SELECT max(n) FROM b");
  }
  std::string state_of(std::string_view sql) {
    const SqlStatus defined = try_define(sql);
    return defined ? "ok" : defined.error().state;
  }
  uint32_t flow(std::string_view name) const { return entry(name).definition.flow(); }
  std::set<std::string> inputs(std::string_view name) const {
    std::set<std::string> names;
    for (const Input& input : entry(name).relation->plan->inputs)
      names.insert(schema->find(input.relation)->relation->name);
    return names;
  }
};

TEST_F(CatalogChanges, PutsAViewWhereItsInputsAre) {
  define(
      "CREATE MATERIALIZED VIEW beside AS TABLE b; CREATE MATERIALIZED VIEW above AS TABLE of_b;"
      "CREATE MATERIALIZED VIEW across AS SELECT * FROM of_a, of_b; CREATE MATERIALIZED VIEW mixed AS SELECT * FROM "
      "across, t");
  EXPECT_NE(flow("of_a"), flow("of_b"));
  EXPECT_EQ(flow("beside"), flow("of_b"));
  EXPECT_EQ(flow("above"), flow("of_b"));
  EXPECT_EQ(flow("across"), flow("of_a"));
  EXPECT_THAT(inputs("across"), testing::ElementsAre("of_a", "of_b (copy)"));
  EXPECT_EQ(flow("mixed"), flow_of_tables);
  EXPECT_THAT(inputs("mixed"), testing::ElementsAre("across (copy)", "t"));
  EXPECT_EQ(schema->entries.size() - schema->by_name.size(), 4u);
  define("DROP MATERIALIZED VIEW across CASCADE");
  EXPECT_EQ(schema->entries.size(), schema->by_name.size());
}

TEST_F(CatalogChanges, UsesCopiesOnlyWhileTheyAreReservedAndTheirOriginalsAreTheSame) {
  Parameters none{.values = Row()};
  const auto syntax = parse_sql("CREATE MATERIALIZED VIEW v AS SELECT * FROM of_a, t")->at(0);
  const auto create = std::get<statement::Create>(*streams::bind(*syntax, *this, none, {}));
  const auto try_with = [&](ViewCopies& copies) {
    copies.replaceable = schema->reserved_first;
    schema = *schema->changed(with_copies(*schema, *plan_create(*schema, create, "ada"), copies));
    copies.are_written = true;
    return schema->find("v") != nullptr;
  };
  ViewCopies own, other;
  EXPECT_FALSE(try_with(own));
  EXPECT_EQ(with_copies(*schema, *plan_create(*schema, create, "bob"), other).reserved_first(), own.first_store);
  EXPECT_FALSE(try_with(other));
  EXPECT_TRUE(schema->is_dropped(own.first_store));
  EXPECT_FALSE(try_with(own));
  define("REFRESH MATERIALIZED VIEW of_a");
  EXPECT_FALSE(try_with(own));
  define("CREATE TABLE unrelated (n int)");
  EXPECT_TRUE(try_with(own));
  EXPECT_TRUE(schema->by_store.at(own.first_store)->is_copy());
  EXPECT_FALSE(schema->is_reserved(own.first_store));
}

TEST_F(CatalogChanges, DropsDependentsOnlyWithCascade) {
  define("CREATE VIEW plain AS TABLE of_a; CREATE MATERIALIZED VIEW top AS TABLE plain; ALTER TABLE a RENAME TO c");
  const StoreId store = entry("top").definition.store();
  EXPECT_EQ(state_of("DROP TABLE c"), "2BP01");
  EXPECT_EQ(state_of("DROP VIEW plain"), "2BP01");
  EXPECT_EQ(state_of("DROP TABLE of_a"), "42809");
  EXPECT_EQ(state_of("DROP TABLE a"), "42P01");
  EXPECT_EQ(state_of("ALTER TABLE c RENAME TO b"), "42P07");
  EXPECT_FALSE(schema->is_dropped(store));
  EXPECT_EQ(state_of("DROP TABLE IF EXISTS a, c CASCADE"), "ok");
  EXPECT_EQ(schema->by_name.size(), 3u);
  EXPECT_TRUE(schema->is_dropped(store));
  EXPECT_FALSE(schema->is_dropped(schema->next_number));
}

TEST_F(CatalogChanges, FillsDependentsAgainUnlessOneHasASink) {
  define(
      "CREATE MATERIALIZED VIEW above AS TABLE of_a; CREATE MATERIALIZED VIEW sent WITH (topic = 'o') AS TABLE of_b");
  const StoreId store = entry("above").definition.store();
  EXPECT_EQ(state_of("REFRESH MATERIALIZED VIEW of_a"), "ok");
  EXPECT_TRUE(schema->is_dropped(store));
  EXPECT_EQ(state_of("REFRESH MATERIALIZED VIEW of_b"), "55000");
}

TEST_F(CatalogChanges, RefusesAViewThatWouldReadItsOwnOutput) {
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW x WITH (topic = 'a') AS TABLE of_a"), "22023");
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW x WITH (topic = 'b') AS TABLE of_a"), "ok");
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW y WITH (topic = 'a') AS TABLE b"), "22023");
}

TEST_F(CatalogChanges, RefusesOptionsThatItWouldIgnore) {
  for (const char* options :
       {"topik = 'x'", "topic = 'x', header", "topic = 'x', lateness = '1 s'", "topic = 'x', upsert = 'maybe'",
        "topic = 'x', event_time = 'n', lateness = '1 s'", "topic = 'x', event_time = 'at', lateness = '1 month'",
        "topic = 'x', event_time = 'at', lateness = '-1 s'", "file = 'relative.csv'", "file = '/x'",
        "file = '/x.csv', delimiter = '::'", "file = '/x.json', header", "file = '/x.csv', topic = 'x'"})
    EXPECT_EQ(state_of(fmt::format("CREATE TABLE x (n int, at timestamp) WITH ({})", options)), "22023") << options;
  for (const char* options :
       {"key = 'n'", "topic = 'x', cql_table = 'k.t'", "cql_table = 'k.t'", "cql_table = 'k.t; x', key = 'n'"})
    EXPECT_EQ(state_of(fmt::format("CREATE MATERIALIZED VIEW x WITH ({}) AS TABLE t", options)), "22023") << options;
  EXPECT_EQ(state_of("CREATE TABLE x (n int PRIMARY KEY) WITH (topic = 'x')"), "42P16");
  EXPECT_EQ(state_of("CREATE TABLE x (_offset int) WITH (topic = 'x')"), "42701");
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW x WITH (topic = 'x', key = 'm') AS TABLE t"), "42703");
  EXPECT_EQ(state_of("CREATE MATERIALIZED VIEW x WITH (cql_table = 'k.t', key = 'n') AS SELECT n, n + 1 FROM t"),
            "42602");
}

TEST_F(CatalogChanges, RefusesAChangeOfAnotherVersionAndTooManyRelations) {
  proto::CatalogChange change = schema->begin_change();
  for (size_t i = schema->entries.size(); i < relations_max; ++i) {
    *change.add_put() = entry("a").definition;
    change.mutable_put()->rbegin()->set_id(1000 + i);
  }
  schema = *schema->changed(change);
  EXPECT_EQ(schema->changed(change).error().code, ErrorCode::wrong_epoch);
  EXPECT_EQ(state_of("CREATE TABLE one_more (n int)"), "54000");
  EXPECT_EQ(state_of("DROP TABLE t; CREATE TABLE one_more (n int)"), "ok");
}

}  // namespace
}  // namespace asterism::streams
