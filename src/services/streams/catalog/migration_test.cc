#include "services/streams/catalog/migration.h"

#include <gmock/gmock.h>

#include "services/streams/catalog/replacement.h"
#include "services/streams/flow/step_revisions.h"
#include "services/streams/flow/test_flow.h"
#include "services/streams/sql/graph.h"

namespace asterism::streams::migration_test {

/// Rewrites an expression as the first release with streams planned it: jsonb compares by its text, and no call has a
/// time zone.
void make_outdated(Expression& expression) {
  for (Expression& argument : expression.arguments) make_outdated(argument);
  if (expression.kind != Expression::Kind::call) return;
  expression.value = Null();
  const auto is_order_key = [](const Expression& each) {
    return each.kind == Expression::Kind::call && each.function->name == "jsonb_order_key";
  };
  if (expression.arguments.empty() || !std::ranges::all_of(expression.arguments, is_order_key)) return;
  for (Expression& argument : expression.arguments) argument = Expression(argument.arguments[0]);
  expression.function = *resolve_operator(expression.function->name, std::array{Type::jsonb, Type::jsonb});
}

class Migration : public testing::Test, public TestFlow {
 protected:
  Migration() { define("CREATE TABLE s (n int, a jsonb, b jsonb, t text, at timestamptz) WITH (topic = 's')"); }

  void edit(std::string_view name, const std::function<void(proto::Definition&, Plan&)>& change_it) {
    proto::CatalogChange change = schema->begin_change();
    proto::Definition& definition = *change.add_put() = entry(name).definition;
    Plan plan = *entry(name).relation->plan;
    change_it(definition, plan);
    definition.set_plan(encode_plan(plan));
    schema = schema->changed(change).value();
  }

  void define_outdated(std::string_view name, std::string_view sql) {
    define(sql);
    edit(name, [](proto::Definition& definition, Plan& plan) {
      definition.clear_order();
      for (Operator& each : plan.operators)
        for (Expression* expression : sql::expressions_of(each)) make_outdated(*expression);
    });
  }

  /// Changes the catalog as ClusterDatabase::migrate() does.
  SqlStatus replace(const Entry& old, const statement::Create& renewed) {
    proto::CatalogChange change;
    if (renewed.or_replace) {
      TRY(change, plan_create(*schema, renewed, renewed.relation.owner));
      TRY_STATUS(check_replacement(*schema, old, renewed.relation));
      TRY(change, as_replacement(*schema, old, std::move(change)));
    } else {
      TRY(change, plan_in_place(*schema, old, renewed.relation));
    }
    TRY(schema, schema->changed(change));
    return {};
  }

  /// "current", "migrated", or the reason why the plan stays.
  std::string migrate(std::string_view name) {
    const auto renewed = plan_again(*schema, entry(name));
    if (!renewed) return renewed.error().message;
    if (!*renewed) return "current";
    const SqlStatus replaced = replace(entry(name), **renewed);
    return replaced ? "migrated" : replaced.error().message;
  }

  /// A runner does this before each step.
  void settle_revised(std::string_view name) {
    proto::Progress fitted = progress(name);
    fit_to_revision(entry(name), fitted);
    EXPECT_TRUE(map.write(layout::progress(entry(name).definition.store()), fitted.SerializeAsString()));
    settle();
  }

  std::vector<std::string> outbox(std::string_view name) const {
    std::vector<std::string> values;
    const Bytes prefix = layout::outbox(entry(name).definition.store());
    EXPECT_TRUE(map.scan(prefix, after_prefix(prefix), [&](BytesView, BytesView stored) {
      proto::Outgoing outgoing;
      EXPECT_TRUE(outgoing.ParseFromString(Bytes(stored)));
      for (const proto::Outgoing::Record& record : outgoing.records()) values.push_back(record.value());
      return true;
    }));
    return values;
  }
};

TEST_F(Migration, TheSinkOfARefilledViewGetsOnlyTheDifference) {
  define_outdated("v", "CREATE MATERIALIZED VIEW v (id) WITH (topic = 'out') AS SELECT DISTINCT n FROM s WHERE a < b");
  append("s", 0, R"({"n": 1, "a": 1, "b": 2})");
  append("s", 0, R"({"n": 2, "a": 10, "b": 9})");
  append("s", 0, R"({"n": 3, "a": 9, "b": 10})");
  append("s", 0, R"({"n": 4, "a": 1, "b": 3})");
  edit("v", [](proto::Definition& definition, Plan&) { definition.set_only_appends(false); });
  settle();
  ASSERT_EQ(rows("v"), "1; 2; 4");
  std::vector<std::string> expected = outbox("v");
  ASSERT_EQ(expected.size(), 3);

  const proto::Definition before = entry("v").definition;
  ASSERT_EQ(migrate("v"), "migrated");
  settle_revised("v");
  EXPECT_EQ(rows("v"), "1; 3; 4");
  expected.insert(expected.end(), {R"({"id":2,"_diff":-1})", R"({"id":3,"_diff":1})"});
  EXPECT_EQ(outbox("v"), expected);
  EXPECT_EQ(entry("v").definition.owner(), before.owner());
  EXPECT_EQ(entry("v").definition.text(), before.text());
  EXPECT_EQ(migrate("v"), "current");
}

TEST_F(Migration, AViewThatOnlyAppendsKeepsItsRowsAndUtc) {
  define_outdated("v", "CREATE MATERIALIZED VIEW v WITH (topic = 'out') AS SELECT n, t::timestamptz FROM s");
  append("s", 0, R"({"n": 1, "t": "2024-01-01 10:00"})");
  append("s", 0, R"({"n": 2, "t": "2024-01-01 10:00 CET"})");
  settle();
  ASSERT_EQ(migrate("v"), "migrated");
  append("s", 0, R"({"n": 3, "t": "2024-01-01 10:00"})");
  append("s", 0, R"({"n": 4, "t": "2024-01-01 10:00 CET"})");
  settle_revised("v");
  EXPECT_EQ(rows("v"), "1,2024-01-01 10:00:00+00; 3,2024-01-01 10:00:00+00; 4,2024-01-01 09:00:00+00");
  EXPECT_EQ(outbox("v").size(), 3);
}

TEST_F(Migration, APlainViewGetsItsOrderAndItsReadersFollow) {
  define_outdated("p", "CREATE VIEW p AS SELECT n FROM s WHERE a < b ORDER BY n DESC");
  define("CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM p");
  append("s", 0, R"({"n": 1, "a": 9, "b": 10})");
  settle();
  ASSERT_EQ(rows("v"), "0");
  EXPECT_EQ(migrate("v"), "current");
  ASSERT_EQ(migrate("p"), "migrated");
  EXPECT_EQ(entry("p").relation->order.size(), 1);
  EXPECT_EQ(migrate("p"), "current");
  ASSERT_EQ(migrate("v"), "migrated");
  settle_revised("v");
  EXPECT_EQ(rows("v"), "1");
}

TEST_F(Migration, ATableThatUpsertsComparesTimesAcrossPartitions) {
  define("CREATE TABLE u (n int) WITH (topic = 'u', upsert = true)");
  EXPECT_EQ(migrate("u"), "current");
  edit("u", [](proto::Definition&, Plan& plan) {
    std::get<op::Top>(plan.operators[1].does).partition.pop_back();
    plan.operators.erase(plan.operators.begin() + 2);
    std::get<op::Map>(plan.operators[2].does).from = 1;
  });
  define("CREATE MATERIALIZED VIEW v AS SELECT n FROM u");
  auto& partitions = topics[entry("u").relation->id];
  partitions.push_back({.records = {{.key = "k", .value = R"({"n": 1})", .timestamp_ms = 1, .offset = 0},
                                    {.key = "k", .value = R"({"n": 2})", .timestamp_ms = 2, .offset = 1}}});
  partitions.push_back({.records = {{.key = "k", .value = R"({"n": 3})", .timestamp_ms = 3, .offset = 0}}});
  settle();
  ASSERT_EQ(rows("v"), "2");
  ASSERT_EQ(migrate("u"), "migrated");
  ASSERT_EQ(migrate("v"), "migrated");
  settle_revised("v");
  EXPECT_EQ(rows("v"), "3");
  EXPECT_EQ(migrate("v"), "current");
}

TEST_F(Migration, LeavesCurrentPlansAlone) {
  for (const char* query :
       {"SELECT n FROM s WHERE a < b ORDER BY a LIMIT 3", "SELECT at::date, count(*) FROM s GROUP BY 1",
        "SELECT t::timestamptz FROM s ORDER BY n", "SELECT FROM s"})
    for (const char* kind : {"VIEW", "MATERIALIZED VIEW"}) {
      define(fmt::format("CREATE {} v AS {}", kind, query));
      EXPECT_EQ(migrate("v"), "current") << query;
      define(fmt::format("DROP {} v", kind));
    }
}

TEST_F(Migration, KeepsAPlanWhoseTextHasAnotherMeaningNow) {
  define("CREATE TABLE t (n int, m int, a jsonb, b jsonb)");
  define_outdated("wider", "CREATE VIEW wider AS SELECT * FROM t WHERE a < b");
  define_outdated("swapped", "CREATE VIEW swapped AS SELECT n FROM t WHERE a < b");
  define("ALTER TABLE t ADD COLUMN x int; ALTER TABLE t RENAME n TO y; ALTER TABLE t RENAME m TO n");
  EXPECT_THAT(migrate("wider"), testing::HasSubstr("yields other columns"));
  EXPECT_THAT(migrate("swapped"), testing::HasSubstr("names other columns"));

  // Its creator's zone gave the literal another value than UTC does.
  define_outdated("zoned", "CREATE VIEW zoned AS SELECT n FROM s WHERE a < b AND at > '2024-01-01 00:00+01'");
  edit("zoned", [](proto::Definition& definition, Plan&) {
    definition.set_text("SELECT n FROM s WHERE a < b AND at > '2024-01-01'");
  });
  EXPECT_THAT(migrate("zoned"), testing::HasSubstr("time zone"));
}

TEST_F(Migration, DoesNotBringBackADroppedView) {
  for (const char* kind : {"VIEW", "MATERIALIZED VIEW"}) {
    define_outdated("v", fmt::format("CREATE {} v AS SELECT count(*) FROM s WHERE a < b", kind));
    const std::shared_ptr<const Schema> before = schema;
    const statement::Create renewed = plan_again(*before, entry("v")).value().value();
    define(fmt::format("DROP {} v", kind));
    EXPECT_EQ(replace(*before->find("v"), renewed).error().state, sqlstate::undefined_table);
  }
}

/// A view that keeps its plan retracts a row's error with the row, so a row that failed must go on failing.
TEST_F(Migration, CallsWithoutAZoneKeepTheirOutcomes) {
  const auto outcome = [](std::string_view signature, const Row& arguments) {
    Expression call{.kind = Expression::Kind::call, .function = function_with(signature)};
    for (const Value& argument : arguments) call.arguments.push_back({.value = argument});
    const SqlResult<Value> result = evaluate(call, {});
    return result ? *result : Value(result.error().state);
  };
  EXPECT_EQ(outcome("timezone(text,timestamptz)timestamp", {"Europe/Berlin", int64_t{0}}), Value("0A000"));
  EXPECT_EQ(outcome("cast(text)timestamptz", {"2024-01-01 10:00 CET"}), Value("0A000"));
  EXPECT_EQ(outcome("to_char(timestamptz,text)text", {int64_t{0}, "RM TZ OF"}), Value("RM UTC +00"));
}

}  // namespace asterism::streams::migration_test
