#include "services/tables/cql/plan/plan_views.h"

#include "services/tables/cql/plan/properties.h"
#include "services/tables/cql/plan/where.h"
#include "services/tables/language/literal.h"
#include "services/tables/language/parser.h"
#include "services/tables/schema/view_rules.h"

namespace asterism::cql {

using tables::View;
using tables::ViewChange;
using tables::ViewFilter;

namespace {

/// By ViewFilter::Op.
constexpr std::array view_operators = {Operator::is_not_null, Operator::equal,   Operator::in,           Operator::less,
                                       Operator::less_equal,  Operator::greater, Operator::greater_equal};

SchemaStep view_step(ViewChange change, const Table& base, const View& view) {
  using Event = wire::SchemaChange;
  constexpr std::array events = {Event::Change::created, Event::Change::updated, Event::Change::dropped};
  return {.command = tables::Schema::change_view(change, base, view),
          .change = Event{events.at(static_cast<size_t>(change)), Event::Target::table, base.keyspace, view.name, {}}};
}

Answer<ViewFilter> plan_view_filter(const Relation& relation, const Table& base, const tables::UserTypes& types) {
  const auto* op = std::ranges::find(view_operators, relation.op);
  if (relation.target != Relation::Target::column || op == view_operators.end())
    return invalid("A materialized view can restrict single columns only, by =, IN, <, <=, >, >= and IS NOT NULL");
  TRY(const Column* column, find_column(base, relation.columns.front()));
  ViewFilter filter{.column = column->name, .op = static_cast<ViewFilter::Op>(op - view_operators.begin())};
  const std::vector<BindMarker> no_markers;
  MarkerSpecs specs(no_markers);
  specs.set_user_types(types);
  for (const Term& term : relation.values) {
    TRY(Expression value, make_expression(term, {&base, column->name, column->type}, specs));
    if (value.kind != Expression::Kind::constant)
      return invalid("A materialized view can compare column {} with literals only", column->name);
    filter.values.push_back(std::move(value.bytes));
  }
  return filter;
}

Answer<void> take_view_order(const CreateTable& shape, const Table& base, View& view) {
  const auto& order = shape.clustering_order;
  if (!order.empty() && !std::ranges::equal(order, shape.clustering_key, {}, &ClusteringOrder::column))
    return invalid("Clustering key columns must exactly match columns in CLUSTERING ORDER BY directive");
  for (size_t i = 0; i < shape.clustering_key.size(); ++i) {
    TRY(const Column* column, find_column(base, shape.clustering_key[i]));
    if (order.empty() ? column->descending : order[i].descending) view.descending.push_back(column->name);
  }
  return {};
}

Answer<void> take_view_options(const Options& options, const Table* altered, View& view) {
  TRY(view.options, table_options(options, altered));
  const auto ttl = view.options.extract("default_time_to_live");
  if (!ttl || ttl.mapped() == "0") return {};
  return invalid(
      "Cannot set default_time_to_live for a materialized view. Data in a materialized view always expire at the same "
      "time than the corresponding data in the parent table.");
}

/// Null if it does not exist, or belongs to another table than the one for which the permission was checked.
TablePtr planned_view(const QualifiedName& view, const QualifiedName& base, const tables::Schema& schema) {
  TablePtr found = schema.view(view.keyspace, view.name);
  return found && found->base == base.name ? found : nullptr;
}

Answer<SchemaStep> no_such_view(const QualifiedName& view, bool if_exists) {
  if (if_exists) return SchemaStep();
  return invalid("Materialized view '{}.{}' doesn't exist", view.keyspace, view.name);
}

}  // namespace

Answer<SchemaStep> make_view_step(const CreateView& statement, const tables::Schema& schema, Random& random) {
  const auto& [keyspace, name, at] = statement.view;
  if (statement.base.keyspace != keyspace)
    return invalid("Cannot create a materialized view on a table in a different keyspace");
  const TablePtr base = schema.table(keyspace, statement.base.name);
  if (!base) return invalid("Base table '{}' doesn't exist", statement.base.name);
  if (schema.table(keyspace, name))
    return invalid("Cannot create materialized view '{}' - a table with the same name already exists", name);
  if (schema.view(keyspace, name)) {
    if (statement.shape.if_not_exists) return SchemaStep();
    return std::unexpected(already_exists(keyspace, name));
  }
  if (statement.shape.compact_storage) return invalid("COMPACT STORAGE tables are not allowed");

  View view;
  view.name = name;
  view.id = random_uuid(random);
  view.partition_key = statement.shape.partition_key;
  view.clustering_key = statement.shape.clustering_key;
  for (const Selector& selector : statement.selectors) {
    if (selector.kind != Selector::Kind::column || !selector.alias.empty())
      return invalid("Can only select columns by name when defining a materialized view");
    if (std::ranges::count(view.selected, selector.name) == 0) view.selected.push_back(selector.name);
    TRY_STATUS(find_column(*base, selector.name));
  }
  for (const Relation& relation : statement.where) {
    TRY(ViewFilter filter, plan_view_filter(relation, *base, schema.types(keyspace)));
    view.filters.push_back(std::move(filter));
  }
  TRY_STATUS(take_view_order(statement.shape, *base, view));
  TRY_STATUS(take_view_options(statement.shape.options, nullptr, view));
  TRY_STATUS(answer(check_view(*base, view)));
  return view_step(ViewChange::create, *base, view);
}

Answer<SchemaStep> make_view_step(const AlterView& statement, const tables::Schema& schema) {
  const TablePtr table = planned_view(statement.view, statement.base, schema);
  if (!table) return no_such_view(statement.view, statement.if_exists);
  View view;
  view.name = table->name;
  TRY_STATUS(take_view_options(statement.options, table.get(), view));
  return view_step(ViewChange::alter, *schema.table(table->keyspace, table->base), view);
}

Answer<SchemaStep> make_view_step(const DropView& statement, const tables::Schema& schema) {
  const TablePtr table = planned_view(statement.view, statement.base, schema);
  if (!table) return no_such_view(statement.view, statement.if_exists);
  View view;
  view.name = table->name;
  return view_step(ViewChange::drop, *schema.table(table->keyspace, table->base), view);
}

std::string where_clause(const Table& base, const View& view) {
  std::vector<std::string> relations;
  for (const ViewFilter& filter : view.filters) {
    std::vector<std::string> values;
    values.reserve(filter.values.size());
    for (const Bytes& value : filter.values) values.push_back(to_text(base.find(filter.column)->type, value));
    std::string& text = relations.emplace_back(quote_identifier(filter.column));
    if (filter.op == ViewFilter::Op::not_null)
      text += " IS NOT NULL";
    else if (filter.op == ViewFilter::Op::in)
      text += fmt::format(" IN ({})", fmt::join(values, ", "));
    else
      text += fmt::format(" {} {}", to_string(view_operators.at(static_cast<size_t>(filter.op))), values.front());
  }
  return fmt::format("{}", fmt::join(relations, " AND "));
}

}  // namespace asterism::cql
