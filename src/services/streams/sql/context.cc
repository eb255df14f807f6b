#include "services/streams/sql/context.h"

#include "services/streams/sql/optimizer.h"
#include "services/streams/sql/time_plans.h"
#include "services/streams/sql/time_terms.h"

namespace asterism::streams::sql {

Source source_of(uint32_t rows, std::string name, const Columns& columns, uint32_t first) {
  Source source{.rows = rows};
  for (const Column& column : columns) source.scope.fields.push_back({.column = column, .place = first++});
  source.scope.ranges.push_back({.name = std::move(name), .fields = source.scope.fields});
  return source;
}

SqlStatus rename_columns(Columns& columns, const Node& names, std::string_view owner) {
  const std::vector<Node> aliases = names.items();
  size_t renamed = 0;
  for (Column& column : columns)
    if (!column.is_hidden && renamed < aliases.size()) column.name = aliases[renamed++].text();
  if (renamed == aliases.size()) return {};
  return sql_error(sqlstate::invalid_column_reference, "{} has {} columns available but {} columns specified", owner,
                   renamed, aliases.size());
}

SqlStatus Context::check_database(std::string_view name) const {
  if (name.empty() || name == session.database) return {};
  return unsupported({}, "a reference to another database");
}

SqlResult<std::shared_ptr<const Relation>> Context::find(const Node& name) const {
  TRY_STATUS(located(name, check_database(name["catalogname"].text())));
  return located(name, find(name["schemaname"].text(), name["relname"].text()));
}

SqlResult<std::shared_ptr<const Relation>> Context::find(std::string_view schema, std::string_view name) const {
  if (std::shared_ptr<const Relation> relation = catalog.find(schema, name)) return relation;
  std::unexpected<SqlError> missing = sql_error(sqlstate::undefined_table, "relation \"{}{}{}\" does not exist", schema,
                                                schema.empty() ? "" : ".", name);
  missing.error().hint =
      "This is the SQL of streams. PostgreSQL's tables are on port 5432; CREATE TABLE name () WITH (database = "
      "'DATABASE') makes one readable here.";
  return missing;
}

uint32_t Context::rows_of(const std::shared_ptr<const Relation>& relation) {
  if (const auto known = read_.find(relation->id); known != read_.end()) return known->second.second;
  uint32_t rows = 0;
  const size_t first_added = graph.plan.operators.size();
  if (relation->plan != nullptr && relation->kind != Relation::Kind::materialized_view) {
    // The plan may be older than some columns of its tables.
    for (const Input& input : relation->plan->inputs)
      if (const auto table = relation_with(input.relation);
          table != nullptr && (!table->added_values.empty() || names_iceberg(*table)))
        rows_of(table);
    rows = graph.insert(*relation->plan);
  } else {
    rows = graph.scan({.relation = relation->id, .only_appends = relation->only_appends}, types_of(relation->columns));
  }
  if (!is_for_view()) fix_now(std::span(graph.plan.operators).subspan(first_added), session.now);
  read_[relation->id] = {relation, rows};
  return rows;
}

void Context::note_use(const std::shared_ptr<const Relation>& relation) {
  if (std::ranges::find(uses, relation->id, &Relation::id) == uses.end()) uses.push_back(relation);
}

std::shared_ptr<const Relation> Context::relation_with(RelationId id) const {
  if (const auto known = read_.find(id); known != read_.end()) return known->second.first;
  const auto named = std::ranges::find(uses, id, &Relation::id);
  return named != uses.end() ? *named : catalog.with_id(id);
}

SqlStatus Context::check_size() const {
  if (graph.plan.operators.size() > built_operators_max || graph.bytes() > binding_bytes_max)
    return sql_error(sqlstate::statement_too_complex, "statement is too complex: it needs too many operators");
  return budget.check();
}

TracedPlan Context::trace(const Plan& plan, std::span<const SortKey> order) const {
  return trace_origins(plan, order, [this](RelationId id) {
    const std::shared_ptr<const Relation> relation = relation_with(id);
    return relation != nullptr ? relation->origins : Origins();
  });
}

bool Context::may_read_origins() const {
  // A column of a database may get an origin after its table is declared.
  return std::ranges::any_of(uses, [](const std::shared_ptr<const Relation>& used) {
    return !used->origins.empty() || (used->kind == Relation::Kind::source && used->options.contains("database"));
  });
}

SqlResult<Plan> Context::take_plan(uint32_t root, std::span<const SortKey> order) {
  TRY_STATUS(check_size());
  return finish_plan(std::exchange(graph, {}).plan, root, order);
}

SqlStatus Context::plan_recursion(RelationId number, uint32_t root, bool is_distinct) {
  budget.spend(memory_of_plan(graph.plan));
  TRY_STATUS(check_size());
  TRY(Plan plan, finish_plan(graph.plan, root, {}));
  if (const Origins origins = trace(plan).origins; !origins.empty())
    return unsupported({}, fmt::format("column {} in the result of a recursion", origins.begin()->second.column),
                       "Its source compares it otherwise than this SQL. Cast it.");
  recursions_[number] = std::make_shared<const Recursion>(std::move(plan), is_distinct);
  return {};
}

SqlResult<Plan> Context::finish_plan(Plan built, uint32_t root, std::span<const SortKey> order) {
  TRY(Plan plan, optimize(std::move(built), root, !lacks_values));
  TRY_STATUS(trace(plan, order).comparisons);
  if (purpose == Purpose::materialized_view) return plan_with_time(*this, number_by_windows(std::move(plan)));
  // A plain view's plan is optimized again in each query that reads it.
  if (purpose != Purpose::view) plan = share_operators(number_by_windows(std::move(plan)));
  // A view's operators get every change of their inputs.
  if (is_for_view()) return plan;
  for (size_t i = 0; i < plan.inputs.size(); ++i) {
    if (plan.inputs[i].part == Input::Part::recursion) {
      plan.inputs[i].recursion = recursions_[plan.inputs[i].relation];
      continue;
    }
    const std::shared_ptr<const Relation> relation = relation_with(plan.inputs[i].relation);
    if (relation == nullptr) continue;
    const bool is_stored =
        relation->kind == Relation::Kind::table || relation->kind == Relation::Kind::materialized_view;
    if (is_stored || !relation->lookup_key.empty()) find_prefix(plan, *relation);
    // The key of a stored row may end before the added columns.
    Input& input = plan.inputs[i];
    if (input.prefix.size() < first_width(*relation)) continue;
    input.prefix.resize(first_width(*relation));
    input.least = input.greatest = Null();
    input.among.clear();
  }
  return plan;
}

}  // namespace asterism::streams::sql
