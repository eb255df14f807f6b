// Binds calls of aggregates.
#include <algorithm>

#include "services/streams/sql/binder.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

std::unexpected<SqlError> no_such_aggregate(std::string_view name, const Expressions& given) {
  std::string types;
  for (const Expression& argument : given)
    types += fmt::format("{}{}", types.empty() ? "" : ", ", name_of(argument.type));
  return sql_error(sqlstate::undefined_function, "function {}({}) does not exist", name, types);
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
  if (given.size() == 1 && kind == CallKind::array_agg) return several_dimensions();
  return no_such_aggregate(name, given);
}

bool is_implicitly(const Expression& value, Type type) {
  return find_cast(value.type, type, CastContext::implicit) != nullptr;
}

/// Of string_agg.
SqlStatus take_texts(Context& context, std::string_view name, const Expressions& given, AggregateCall& aggregate) {
  const Type type = std::ranges::count(given, Type::bytea, &Expression::type) > 0 ? Type::bytea : Type::text;
  if (given.size() != 2 || !is_implicitly(given[0], type) || !is_implicitly(given[1], type))
    return no_such_aggregate(name, given);
  TRY(aggregate.argument, convert(context, given[0], type));
  TRY(aggregate.second, convert(context, given[1], type));
  return {};
}

/// Of jsonb_agg and jsonb_object_agg.
SqlStatus take_as_json(Context& context, std::string_view name, const Expressions& given, AggregateCall& aggregate) {
  const bool has_keys = aggregate.kind == CallKind::jsonb_object_agg;
  if (given.size() != (has_keys ? 2 : 1)) return no_such_aggregate(name, given);
  if (has_keys && (given[0].type == Type::jsonb || is_array(given[0].type)))
    return sql_error(sqlstate::invalid_parameter_value, "key value must be scalar, not array, composite, or json");
  TRY(aggregate.argument, apply_function(context, "to_jsonb", list_of(given[0])));
  if (!has_keys) return {};
  TRY(aggregate.second, apply_function(context, "to_jsonb", list_of(given[1])));
  return {};
}

/// Of mode and the percentiles, which aggregate the key of WITHIN GROUP.
SqlStatus take_sorted_key(Context& context, std::string_view name, Expressions given, AggregateCall& aggregate) {
  const bool has_fraction = aggregate.kind != CallKind::mode;
  const bool is_continuous = aggregate.kind == CallKind::percentile_cont;
  const size_t direct_count = given.size();
  append_all(given, aggregate.order);
  if (direct_count != (has_fraction ? 1 : 0) || aggregate.order.size() != 1) return no_such_aggregate(name, given);
  Expression& key = aggregate.order[0];
  if (is_continuous && key.type != Type::interval) {
    if (!is_implicitly(key, Type::float8)) return no_such_aggregate(name, given);
    TRY(key, convert(context, std::move(key), Type::float8));
  }
  aggregate.argument = key;
  if (!has_fraction) return {};
  const bool has_several = is_array(given[0].type);
  const Type fraction = has_several ? array_of(Type::float8) : Type::float8;
  if (!is_implicitly(given[0], fraction)) return no_such_aggregate(name, given);
  TRY(aggregate.second, convert(context, given[0], fraction));
  if (has_several && is_array(key.type)) return several_dimensions();
  if (has_several) aggregate.kind = is_continuous ? CallKind::percentiles_cont : CallKind::percentiles_disc;
  return {};
}

SqlStatus take_arguments(Context& context, std::string_view name, const Expressions& given, AggregateCall& aggregate) {
  const CallKind kind = aggregate.kind;
  if (kind == CallKind::string_agg) return take_texts(context, name, given, aggregate);
  if (kind == CallKind::jsonb_agg || kind == CallKind::jsonb_object_agg)
    return take_as_json(context, name, given, aggregate);
  if (kind >= CallKind::mode) return take_sorted_key(context, name, given, aggregate);
  TRY(aggregate.argument, aggregate_argument(context, name, kind, given));
  return {};
}

SqlStatus bind_aggregate_order(Block& block, const Node& call, AggregateCall& aggregate) {
  for (const Node& sort : call["agg_order"].items()) {
    if (aggregate.order.size() == columns_max)
      return sql_error(sqlstate::too_many_columns, "an aggregate can have at most {} keys", columns_max);
    TRY(Expression key, bind_expression(block, sort["node"]));
    TRY(aggregate.order.emplace_back(), decided(block.context, std::move(key)));
    TRY(aggregate.directions.emplace_back(), direction_of(sort));
  }
  return {};
}

/// DISTINCT drops the rows that tie, so the order gets all arguments, and must have nothing else.
SqlStatus order_by_arguments(Context& context, const Expressions& given, AggregateCall& aggregate) {
  for (const Expression& key : aggregate.order)
    if (std::ranges::count(given, key) == 0)
      return sql_error(sqlstate::invalid_column_reference,
                       "in an aggregate with DISTINCT, ORDER BY expressions must appear in argument list");
  for (const Expression& argument : given) {
    // A constant tells no rows apart.
    if (argument.kind == Kind::constant) continue;
    TRY(aggregate.order.emplace_back(), context.budget.copy(argument));
    aggregate.directions.emplace_back();
  }
  return {};
}

SqlStatus check_within_group(const Node& call, std::string_view name, CallKind kind) {
  const bool is_ordered_set = kind >= CallKind::mode;
  if (is_ordered_set == static_cast<bool>(call["agg_within_group"])) return {};
  if (!is_ordered_set)
    return sql_error(sqlstate::undefined_function, "{} is not an ordered-set aggregate, so it cannot have WITHIN GROUP",
                     name);
  return sql_error(sqlstate::undefined_function, "WITHIN GROUP is required for ordered-set aggregate {}", name);
}

}  // namespace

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
      {"array_agg", CallKind::array_agg},
      {"string_agg", CallKind::string_agg},
      {"jsonb_agg", CallKind::jsonb_agg},
      {"json_agg", CallKind::jsonb_agg},
      {"jsonb_object_agg", CallKind::jsonb_object_agg},
      {"json_object_agg", CallKind::jsonb_object_agg},
      {"mode", CallKind::mode},
      {"percentile_cont", CallKind::percentile_cont},
      {"percentile_disc", CallKind::percentile_disc},
  };
  for (const auto& [known, kind] : aggregates)
    if (known == name) return kind;
  return std::nullopt;
}

SqlResult<AggregateCall> bind_aggregate_call(Block& block, const Node& call, std::string_view name) {
  const CallKind kind = *aggregate_named(name);
  TRY_STATUS(check_within_group(call, name, kind));
  AggregateCall aggregate{.is_distinct = static_cast<bool>(call["agg_distinct"])};
  if (kind != CallKind::count || !call["agg_star"]) {
    aggregate.kind = kind;
    TRY(const Expressions arguments, bind_arguments(block, call, name));
    TRY_STATUS(bind_aggregate_order(block, call, aggregate));
    TRY_STATUS(take_arguments(block.context, name, arguments, aggregate));
    if (aggregate.is_distinct) TRY_STATUS(order_by_arguments(block.context, arguments, aggregate));
  }
  if (kind < CallKind::array_agg) {
    aggregate.order.clear();
    aggregate.directions.clear();
  }
  for (Expression& key : aggregate.order) key = comparable(std::move(key));
  TRY_STATUS(bind_aggregate_filter(block, call, aggregate));
  return aggregate;
}

SqlStatus bind_aggregate_filter(Block& block, const Node& call, AggregateCall& aggregate) {
  if (!call["agg_filter"]) return {};
  const Clause outside =
      std::exchange(block.clause, {.name = "FILTER", .allows_aggregates = static_cast<bool>(call["over"])});
  TRY(aggregate.filter, bind_condition(block, call["agg_filter"], "FILTER"));
  block.clause = outside;
  return {};
}

SqlResult<Clause> aggregate_arguments_clause(const Block& block) {
  if (block.clause.name == aggregate_clause)
    return sql_error(sqlstate::grouping_error, "aggregate function calls cannot be nested");
  if (!block.clause.allows_aggregates)
    return sql_error(sqlstate::grouping_error, "aggregate functions are not allowed in {}", block.clause.name);
  return Clause{.name = aggregate_clause};
}

SqlResult<Expression> bind_aggregate(Block& block, const Node& call, std::string_view name) {
  TRY(const Clause inside, aggregate_arguments_clause(block));
  const Clause outside = std::exchange(block.clause, inside);
  TRY(AggregateCall aggregate, bind_aggregate_call(block, call, name));
  block.clause = outside;
  return add_aggregate(block, std::move(aggregate));
}

SqlResult<Expression> bind_grouping(Block& block, const Node& node) {
  constexpr size_t grouping_arguments_max = 31;
  TRY(const Clause inside, aggregate_arguments_clause(block));
  const Clause outside = std::exchange(block.clause, inside);
  TRY(Expressions arguments, bind_list(block, node["args"]));
  block.clause = outside;
  if (arguments.size() > grouping_arguments_max)
    return sql_error(sqlstate::too_many_arguments, "GROUPING must have fewer than 32 arguments");
  TRY(const size_t index, index_among(block.groupings, std::move(arguments)));
  return placeholder(Slot::grouping, index, Type::int4);
}

SqlResult<Expression> add_aggregate(Block& block, AggregateCall aggregate) {
  Expressions operands;
  aggregate.over(operands);
  const auto reads = [&](Slot slot) {
    return std::ranges::any_of(operands, [&](const Expression& operand) { return refers_to(operand, slot); });
  };
  // In SQL such an aggregate belongs to the outer query.
  if (reads(Slot::outer) && !reads(Slot::column)) return unsupported({}, "an aggregate of an outer query's columns");
  const Type type = *result_type(aggregate.kind, aggregate.argument ? aggregate.argument->type : Type::unknown);
  TRY(const size_t index, index_among(block.aggregates, std::move(aggregate)));
  return placeholder(Slot::aggregate, index, type);
}

}  // namespace asterism::streams::sql
