// Binds calls of functions, of aggregates and of row_number().
#include <algorithm>

#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

namespace {

constexpr std::string_view aggregate_clause = "the arguments of an aggregate";

std::optional<CallKind> aggregate_named(std::string_view name) {
  static constexpr std::pair<std::string_view, CallKind> aggregates[] = {
      {"count", CallKind::count},
      {"sum", CallKind::sum},
      {"avg", CallKind::avg},
      {"min", CallKind::min},
      {"max", CallKind::max},
      {"bool_and", CallKind::bool_and},
      {"every", CallKind::bool_and},
      {"bool_or", CallKind::bool_or},
      {"var_pop", CallKind::var_pop},
      {"var_samp", CallKind::var_samp},
      {"variance", CallKind::var_samp},
      {"stddev_pop", CallKind::stddev_pop},
      {"stddev_samp", CallKind::stddev_samp},
      {"stddev", CallKind::stddev_samp},
  };
  for (const auto& [known, kind] : aggregates)
    if (known == name) return kind;
  return std::nullopt;
}

/// The index of `item`, which is appended unless an equal one is there.
template <class Item>
SqlResult<size_t> index_among(std::vector<Item>& items, Item item) {
  const size_t index = std::ranges::find(items, item) - items.begin();
  if (index == columns_max)
    return sql_error(sqlstate::too_many_columns, "a query can have at most {} aggregates or windows", columns_max);
  if (index == items.size()) items.push_back(std::move(item));
  return index;
}

/// The one argument, in a type that the aggregate takes.
SqlResult<Expression> aggregate_argument(Context& context, std::string_view name, CallKind kind, Expressions given) {
  if (given.size() == 1 && given[0].type == Type::unknown) {
    if (kind == CallKind::sum || kind == CallKind::avg)
      return sql_error(sqlstate::ambiguous_function, "function {}(unknown) is not unique", name);
    for (const Type type : {Type::text, Type::float8, Type::boolean})
      if (result_type(kind, type)) return convert(context, std::move(given[0]), type);
  }
  if (given.size() == 1 && result_type(kind, given[0].type)) return std::move(given[0]);
  std::string types;
  for (const Expression& argument : given)
    types += fmt::format("{}{}", types.empty() ? "" : ", ", name_of(argument.type));
  return sql_error(sqlstate::undefined_function, "function {}({}) does not exist", name, types);
}

SqlResult<Expression> bind_aggregate(Block& block, const Node& call, std::string_view name, CallKind kind) {
  if (block.clause.name == aggregate_clause)
    return sql_error(sqlstate::grouping_error, "aggregate function calls cannot be nested");
  if (!block.clause.allows_aggregates)
    return sql_error(sqlstate::grouping_error, "aggregate functions are not allowed in {}", block.clause.name);
  const Clause outside = std::exchange(block.clause, {.name = aggregate_clause});
  AggregateCall aggregate{.is_distinct = static_cast<bool>(call["agg_distinct"])};
  Type type = Type::int8;
  if (kind != CallKind::count || !call["agg_star"]) {
    TRY(Expressions arguments, bind_list(block, call["args"]));
    TRY(aggregate.argument, aggregate_argument(block.context, name, kind, std::move(arguments)));
    aggregate.kind = kind;
    type = *result_type(kind, aggregate.argument->type);
  }
  if (call["agg_filter"]) {
    block.clause = {.name = "FILTER"};
    TRY(aggregate.filter, bind_condition(block, call["agg_filter"], "FILTER"));
  }
  block.clause = outside;

  const auto reads = [&](Slot slot) {
    return (aggregate.argument && refers_to(*aggregate.argument, slot)) ||
           (aggregate.filter && refers_to(*aggregate.filter, slot));
  };
  // In SQL such an aggregate belongs to the outer query.
  if (reads(Slot::outer) && !reads(Slot::column)) return unsupported(call, "an aggregate of an outer query's columns");
  TRY(const size_t index, index_among(block.aggregates, std::move(aggregate)));
  return placeholder(Slot::aggregate, index, type);
}

SqlResult<Expression> bind_window(Block& block, const Node& call, std::string_view name) {
  if (block.clause.name == aggregate_clause)
    return sql_error(sqlstate::grouping_error, "aggregate function calls cannot contain window function calls");
  if (!block.clause.allows_windows)
    return sql_error(sqlstate::windowing_error, "window functions are not allowed in {}", block.clause.name);
  if (name != "row_number") return unsupported(call, fmt::format("window function {}", name), "Only row_number() is.");
  TRY_STATUS(call.expect_only({"funcname", "over", "funcformat"}));
  const Node over = call["over"];
  if (over["name"]) return unsupported(over, "a named window");
  // The frame has no effect on row_number().
  TRY_STATUS(over.expect_only({"partitionClause", "orderClause", "frameOptions", "startOffset", "endOffset"}));

  const Clause outside = std::exchange(block.clause, {.name = "window definitions", .allows_aggregates = true});
  Window window;
  TRY(window.partition, bind_list(block, over["partitionClause"]));
  for (const Node& sort : over["orderClause"].items()) {
    TRY(window.order.emplace_back(), bind_expression(block, sort["node"]));
    TRY(window.directions.emplace_back(), direction_of(sort));
  }
  block.clause = outside;
  if (window.partition.size() + window.order.size() > columns_max)
    return sql_error(sqlstate::too_many_columns, "a window can have at most {} keys", columns_max);
  for (Expressions* keys : {&window.partition, &window.order}) {
    for (Expression& key : *keys) {
      TRY(key, decided(block.context, std::move(key)));
    }
  }
  for (Expression& key : window.order) key = comparable(std::move(key));
  TRY(const size_t index, index_among(block.windows, std::move(window)));
  return placeholder(Slot::window, index, Type::int8);
}

}  // namespace

SqlResult<Expression> bind_call(Block& block, const Node& call) {
  static constexpr std::string_view absent[] = {"string_agg", "array_agg",        "json_agg", "jsonb_agg",
                                                "unnest",     "jsonb_object_agg", "nextval",  "generate_series"};
  static constexpr std::string_view changing[] = {"random", "gen_random_uuid", "clock_timestamp"};
  TRY_STATUS(call.expect_only({"funcname", "args", "agg_filter", "over", "agg_star", "agg_distinct", "funcformat"}));
  TRY(const std::string_view name, built_in_name(call["funcname"]));
  if (call["over"]) return bind_window(block, call, name);
  if (const std::optional<CallKind> kind = aggregate_named(name)) return bind_aggregate(block, call, name, *kind);

  if (name == "row_number")
    return sql_error(sqlstate::wrong_object_type, "window function row_number requires an OVER clause");
  if (std::ranges::count(absent, name) > 0) return unsupported(call, fmt::format("{}() in an expression", name));
  if (std::ranges::count(changing, name) > 0)
    return unsupported(call, fmt::format("{}()", name), "A function must yield the same for the same arguments.");
  if (call["agg_star"] || call["agg_distinct"] || call["agg_filter"])
    return sql_error(sqlstate::wrong_object_type, "{} is not an aggregate function", name);

  TRY(Expressions arguments, bind_list(block, call["args"]));
  TRY(std::optional<Expression> fact, session_function(block.context, name, arguments));
  if (fact) return std::move(*fact);
  return apply_function(block.context, name, std::move(arguments));
}

SqlResult<Direction> direction_of(const Node& sort) {
  TRY_STATUS(sort.expect_only({"node", "sortby_dir", "sortby_nulls"}));
  const bool descending = sort["sortby_dir"].text() == "SORTBY_DESC";
  const std::string_view nulls = sort["sortby_nulls"].text();
  return Direction{.descending = descending,
                   .nulls_first = nulls == "SORTBY_NULLS_DEFAULT" ? descending : nulls == "SORTBY_NULLS_FIRST"};
}

}  // namespace asterism::streams::sql
