// Binds the arguments of functions that are no plain expressions: rows, and the named ones of make_interval(). There is
// no type for rows, so they become jsonb where that gives the same result.
#include <fmt/ranges.h>

#include "engine/base/contains.h"
#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

/// The table that `name` or `name.*` stands for. Null if the node is no such reference, or names a column.
const Range* whole_row_of(const Block& block, const Node& node) {
  const std::vector<Node> parts = node["fields"].items();
  if (node.kind() != "ColumnRef" || parts.size() != (is_star(node) ? 2 : 1)) return nullptr;
  const auto has_name = [&](const Field& field) { return field.column.name == parts[0].text(); };
  if (!is_star(node) && std::ranges::any_of(block.scope.fields, has_name)) return nullptr;
  const auto range = std::ranges::find(block.scope.ranges, parts[0].text(), &Range::name);
  return range != block.scope.ranges.end() && !range->is_scalar ? &*range : nullptr;
}

/// The members are keys and values in turn.
SqlResult<Expression> object_of(Context& context, std::span<const Expression> members) {
  if (members.size() > 2 * columns_max)
    return sql_error(sqlstate::too_many_columns, "a row can have at most {} entries", columns_max);
  for (const Expression& member : members) context.budget.spend(bytes_of(member));
  TRY_STATUS(context.budget.check());
  const std::span<const Expression> first = members.first(std::min(members.size(), arguments_max));
  TRY(Expression object, apply_function(context, "jsonb_build_object", {first.begin(), first.end()}));
  if (first.size() == members.size()) return object;
  TRY(Expression rest, object_of(context, members.subspan(first.size())));
  return apply_operator(context, "||", list_of(std::move(object), std::move(rest)));
}

SqlResult<Expression> table_row_as_json(Context& context, const Range& table) {
  Expressions members;
  for (const auto& [column, place] : table.fields)
    if (!column.is_hidden)
      append_all(members, list_of(constant(Type::text, column.name), column_at(place, column.type)));
  TRY(Expression object, object_of(context, members));
  if (!table.may_be_absent) return object;
  if (table.primary_key.empty())
    return unsupported({}, "the whole row of an outer join's nullable side without a primary key",
                       "Call jsonb_build_object().");
  const Field& key = *std::ranges::find(table.fields, table.primary_key[0], &Field::place);
  return compound(Kind::choice, Type::jsonb,
                  list_of(null_test(column_at(key.place, key.column.type)), constant(Type::jsonb), std::move(object)));
}

SqlResult<Expression> bind_value_or_row(Block& block, const Node& node) {
  if (const Range* table = whole_row_of(block, node)) return located(node, table_row_as_json(block.context, *table));
  if (node.kind() != "RowExpr") return bind_expression(block, node);
  TRY(Expressions values, bind_row(block, node));
  Expressions members;
  for (Expression& value : values)
    append_all(members, list_of(constant(Type::text, fmt::format("f{}", members.size() / 2 + 1)), std::move(value)));
  return object_of(block.context, members);
}

SqlResult<Expressions> bind_interval_fields(Block& block, const std::vector<Node>& arguments) {
  static constexpr std::string_view names[] = {"years", "months", "weeks", "days", "hours", "mins", "secs"};
  Expressions fields(std::size(names), constant(Type::int4, int64_t{0}));
  std::vector<size_t> given;
  for (const Node& argument : arguments) {
    const bool is_named = argument.kind() == "NamedArgExpr";
    const size_t place = is_named ? std::ranges::find(names, argument["name"].text()) - names : given.size();
    if (place >= fields.size() || contains(given, place))
      return sql_error(sqlstate::undefined_function, "function make_interval takes each of ({}) once",
                       fmt::join(names, ", "));
    given.push_back(place);
    TRY(fields[place], bind_expression(block, is_named ? argument["arg"] : argument));
  }
  return fields;
}

}  // namespace

SqlResult<Expressions> bind_arguments(Block& block, const Node& call, std::string_view name) {
  static constexpr std::string_view taking_rows[] = {"count",
                                                     "row_to_json",
                                                     "to_json",
                                                     "to_jsonb",
                                                     "json_agg",
                                                     "jsonb_agg",
                                                     "json_object_agg",
                                                     "jsonb_object_agg",
                                                     "json_build_array",
                                                     "jsonb_build_array",
                                                     "json_build_object",
                                                     "jsonb_build_object"};
  const std::vector<Node> nodes = call["args"].items();
  if (name == "make_interval" && !nodes.empty() && nodes.back().kind() == "NamedArgExpr")
    return bind_interval_fields(block, nodes);
  if (!contains(taking_rows, name)) return bind_list(block, call["args"]);
  Expressions arguments;
  for (const Node& node : nodes) {
    TRY(Expression value, bind_value_or_row(block, node));
    // Their texts would tell 1.0 from 1.00.
    const bool is_counted_row = name == "count" && (node.kind() == "RowExpr" || whole_row_of(block, node) != nullptr);
    arguments.push_back(is_counted_row ? comparable(std::move(value)) : std::move(value));
  }
  return arguments;
}

}  // namespace asterism::streams::sql
