#include "services/streams/catalog/migration.h"

#include "engine/base/contains.h"
#include "services/streams/dataflow/lookups.h"
#include "services/streams/sql/bind.h"
#include "services/streams/sql/graph.h"
#include "services/streams/types/array.h"

namespace asterism::streams {

namespace {

/// Resolves names only to the relations that the view reads, since its creator's search_path is not stored.
class UsedRelations final : public Catalog {
 public:
  UsedRelations(const Schema& schema, const Relation& view) : schema_(schema), view_(view) {}

  std::shared_ptr<const Relation> find(std::string_view schema, std::string_view name) const override {
    for (const RelationId id : view_.uses) {
      const std::shared_ptr<const Relation> used = with_id(id);
      if (used != nullptr && own_name(*used) == name && (schema.empty() || schema == schema_name(*used))) return used;
    }
    return nullptr;
  }

  std::shared_ptr<const Relation> with_id(RelationId id) const override {
    const Entry* entry = schema_.find(id);
    return entry != nullptr && !entry->is_unnamed() ? entry->relation : nullptr;
  }

 private:
  const Schema& schema_;
  const Relation& view_;
};

/// What a plan has of the things that a migration adds, or must not change.
struct PlanFacts {
  explicit PlanFacts(Plan plan) {
    for (Operator& each : plan.operators) {
      for (const Expression* expression : sql::expressions_of(each)) add(*expression);
      tops += std::holds_alternative<op::Top>(each.does);
      const auto* values = std::get_if<op::Values>(&each.does);
      if (values == nullptr) continue;
      for (const Row& row : values->rows)
        for (size_t place = 0; place < row.size(); ++place) add_constant(each.types[place], row[place]);
    }
  }

  void add(const Expression& expression) {
    for (const Expression& argument : expression.arguments) add(argument);
    if (expression.kind == Expression::Kind::constant) add_constant(expression.type, expression.value);
    if (expression.kind != Expression::Kind::call) return;
    orders_jsonb |= expression.function->name.starts_with("jsonb_order_");
    if (const auto* zone = std::get_if<std::string>(&expression.value)) zones.push_back(*zone);
  }

  void add_constant(Type type, const Value& value) {
    if (!is_null(value) && (is_timestamp(element_of(type)) || element_of(type) == Type::date)) times.push_back(value);
  }

  bool orders_jsonb = false;
  size_t tops = 0;
  std::vector<std::string> zones;  // to which calls are bound
  std::vector<Value> times;        // constants, which were read in the creator's time zone
};

/// Binds the view's text in UTC, with the options that the binder reads.
SqlResult<statement::Create> bind_again(const Schema& schema, const Relation& view) {
  const bool is_plain = view.kind == Relation::Kind::view;
  // The stored names are restored later. These only have to differ.
  std::string columns;
  for (size_t place = 0; place < view.columns.size(); ++place)
    columns += fmt::format("{}c{}", place == 0 ? "(" : ", ", place);
  if (!columns.empty()) columns += ')';
  const auto emit = view.options.find("emit");
  const std::string options = emit != view.options.end() ? fmt::format("WITH (emit = '{}')", emit->second) : "";
  TRY(const auto statements, parse_sql(fmt::format("CREATE {} VIEW v {} {} AS {}", is_plain ? "" : "MATERIALIZED",
                                                   columns, options, view.definition)));
  Parameters none{.values = Row()};
  TRY(Statement bound, streams::bind(*statements[0], UsedRelations(schema, view), none, {.database = "asterism"}));
  return std::get<statement::Create>(std::move(bound));
}

bool is_outdated(const Schema& schema, const Relation& old, const Relation& renewed) {
  const PlanFacts before(*old.plan), after(*renewed.plan);
  const bool reads_upserts = std::ranges::any_of(
      old.plan->inputs, [&](const Input& input) { return schema.find(input.relation)->definition.source().upserts(); });
  return (after.orders_jsonb && !before.orders_jsonb) || (!after.zones.empty() && before.zones.empty()) ||
         (!renewed.order.empty() && old.order.empty()) || (reads_upserts && after.tops > before.tops);
}

/// Whether the second input reads a column of the same table instead of one that the first reads.
bool exchanges_columns(const Input& before, const Input& after) {
  bool loses = false, gains = false;
  for (size_t place = 0; place < std::max(before.needed.size(), after.needed.size()); ++place) {
    const bool was_read = place < before.needed.size() && before.needed[place];
    const bool is_read = place < after.needed.size() && after.needed[place];
    loses |= was_read && !is_read;
    gains |= is_read && !was_read;
  }
  return before.relation == after.relation && loses && gains;
}

/// The text stays as it was written when tables and columns are renamed or added, and its time zone is not stored.
SqlStatus check_same_meaning(const Relation& old, const Relation& renewed) {
  if (renewed.uses != old.uses || !std::ranges::equal(renewed.columns, old.columns, {}, &Column::type, &Column::type))
    return cannot_migrate("its text now yields other columns, or names other tables");
  for (const Input& before : old.plan->inputs)
    for (const Input& after : renewed.plan->inputs)
      if (exchanges_columns(before, after)) return cannot_migrate("its text now names other columns");
  const PlanFacts before(*old.plan), after(*renewed.plan);
  if (std::ranges::any_of(before.zones, [](const std::string& zone) { return zone != "UTC"; }) ||
      !std::ranges::all_of(before.times, [&](const Value& time) { return contains(after.times, time); }))
    return cannot_migrate("it may have been created in another time zone than UTC");
  return {};
}

SqlStatus check_repeatable(const Schema& schema, const Entry& view) {
  // A replacement may change Sink.text_columns, but not the records that wait in the outbox.
  if (view.definition.sink().outside().service() == proto::Outside::DATABASES)
    return cannot_migrate("it writes to a table of PostgreSQL");
  if (view.relation->only_appends) return {};  // it is not filled again
  const Plan& plan = *view.relation->plan;
  const bool drops_late_rows = std::ranges::any_of(plan.inputs, [&](const Input& input) {
    const proto::Source& source = schema.find(input.relation)->definition.source();
    return source.has_event_time() || source.has_watermark();
  });
  if (drops_late_rows || !lookup_inputs_of(plan).empty())
    return cannot_migrate("its rows depend on the order in which its records have arrived");
  return {};
}

}  // namespace

std::unexpected<SqlError> cannot_migrate(std::string_view reason) {
  return sql_error(sqlstate::feature_not_supported, "{}", reason);
}

SqlResult<std::optional<statement::Create>> plan_again(const Schema& schema, const Entry& old) {
  const Relation& stored = *old.relation;
  if (stored.plan == nullptr || old.is_unnamed()) return std::nullopt;
  statement::Create renewed{.relation = stored};
  if (stored.kind == Relation::Kind::source) {
    renewed.relation.plan = std::make_shared<const Plan>(upsert_plan(stored));
    if (PlanFacts(*renewed.relation.plan).tops == PlanFacts(*stored.plan).tops) return std::nullopt;
    return renewed;
  }
  SqlResult<statement::Create> bound = bind_again(schema, stored);
  if (!bound || !is_outdated(schema, stored, bound->relation)) return std::nullopt;
  TRY_STATUS(check_same_meaning(stored, bound->relation));
  renewed.relation.plan = bound->relation.plan;
  renewed.relation.order = bound->relation.order;
  renewed.relation.origins = bound->relation.origins;
  if (stored.kind == Relation::Kind::view) return renewed;
  TRY_STATUS(check_repeatable(schema, old));
  renewed.or_replace = true;
  renewed.uses = std::move(bound->uses);
  // plan_create() then fails if a user has dropped or replaced the view meanwhile.
  renewed.uses.push_back(old.relation);
  return renewed;
}

SqlResult<proto::CatalogChange> plan_in_place(const Schema& schema, const Entry& old, const Relation& renewed) {
  if (schema.find(old.relation->id) != &old)
    return sql_error(sqlstate::undefined_table, "relation \"{}\" was changed meanwhile", old.relation->name);
  const proto::Definition wanted = definition_of(renewed);
  proto::CatalogChange change = schema.begin_change();
  proto::Definition& definition = *change.add_put() = old.definition;
  definition.set_plan(wanted.plan());
  *definition.mutable_order() = wanted.order();
  *definition.mutable_columns() = wanted.columns();
  return change;
}

}  // namespace asterism::streams
