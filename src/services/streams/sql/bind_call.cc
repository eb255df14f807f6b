// Binds calls of functions.
#include <algorithm>

#include "services/streams/sql/binder.h"

namespace asterism::streams::sql {

/// For the functions that take fewer or other arguments than the registry has.
static SqlStatus complete_arguments(Context& context, std::string_view name, Expressions& arguments) {
  // PostgreSQL finds this call ambiguous, but stored views and defaults may have it.
  if (name == "to_char" && !arguments.empty() && arguments[0].type == Type::unknown) {
    TRY(arguments[0], convert(context, std::move(arguments[0]), Type::timestamptz));
  }
  // A period's second field may be its length.
  for (size_t end = 1; name == "overlaps" && end < arguments.size(); end += 2) {
    if (arguments[end].type != Type::interval) continue;
    TRY(Expression start, context.budget.copy(arguments[end - 1]));
    TRY(arguments[end], apply_operator(context, "+", list_of(std::move(start), std::move(arguments[end]))));
  }
  if (name == "age" && arguments.size() == 1) {
    TRY(std::optional<Expression> today, session_function(context, "current_date", {}));
    arguments.insert(arguments.begin(), std::move(*today));
  }
  return {};
}

SqlResult<Expression> bind_call(Block& block, const Node& call) {
  static constexpr std::string_view changing[] = {"random", "gen_random_uuid", "clock_timestamp"};
  TRY_STATUS(expect_only(call, {"funcname", "args", "agg_filter", "over", "agg_star", "agg_distinct", "agg_order",
                                "agg_within_group", "funcformat"}));
  TRY(const std::string_view name, built_in_name(call["funcname"]));
  if (is_statistic_of_pairs(name)) return bind_statistic(block, call, name);
  if (call["over"]) return bind_window(block, call, name);
  if (aggregate_named(name)) return bind_aggregate(block, call, name);
  if (is_set_function(name)) return bind_set_call(block, call, name);

  if (is_window_function(name) && call["agg_within_group"]) return unsupported(call, "a hypothetical-set aggregate");
  if (is_window_function(name))
    return sql_error(sqlstate::wrong_object_type, "window function {} requires an OVER clause", name);
  if (name == "nextval") return unsupported(call, "nextval() in an expression");
  if (std::ranges::count(changing, name) > 0)
    return unsupported(call, fmt::format("{}()", name), "A function must yield the same for the same arguments.");
  if (call["agg_star"] || call["agg_distinct"] || call["agg_filter"] || call["agg_order"])
    return sql_error(sqlstate::wrong_object_type, "{} is not an aggregate function", name);

  TRY(Expressions arguments, bind_arguments(block, call, name));
  TRY_STATUS(complete_arguments(block.context, name, arguments));
  TRY(std::optional<Expression> fact, session_function(block.context, name, arguments));
  if (!fact) {
    TRY(fact, catalog_function(block, name, arguments));
  }
  if (fact) return std::move(*fact);
  return apply_function(block.context, name == "row_to_json" ? "to_jsonb" : name, std::move(arguments));
}

SqlResult<Direction> direction_of(const Node& sort) {
  TRY_STATUS(expect_only(sort, {"node", "sortby_dir", "sortby_nulls"}));
  const bool descending = sort["sortby_dir"].text() == "SORTBY_DESC";
  const std::string_view nulls = sort["sortby_nulls"].text();
  return Direction{.descending = descending,
                   .nulls_first = nulls == "SORTBY_NULLS_DEFAULT" ? descending : nulls == "SORTBY_NULLS_FIRST"};
}

}  // namespace asterism::streams::sql
