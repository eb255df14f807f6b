// Binds constants, parameters, casts, conditions and conditional expressions.

#include "engine/base/parse_as.h"
#include "services/streams/sql/binder.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::sql {

namespace {

SqlResult<Expression> bind_constant(const Node& node) {
  if (node["ival"]) return constant(Type::int4, node.integer_constant());
  if (node["boolval"]) return truth(static_cast<bool>(node["boolval"]["boolval"]));
  if (node["sval"]) return untyped(std::string(node["sval"]["sval"].text()), {.position = node.position()});
  if (node["isnull"]) return untyped({}, {.position = node.position()});
  if (!node["fval"]) return unsupported(node, "a bit string");

  // The parser takes integers beyond 31 bits for fractions.
  const std::string_view digits = node["fval"]["fval"].text();
  if (const auto integer = parse_as<int64_t>(digits))
    return constant(is_in_range(Type::int4, *integer) ? Type::int4 : Type::int8, *integer);
  TRY(Value number, parse_text(Type::numeric, digits));
  return constant(Type::numeric, std::move(number));
}

SqlResult<Expression> bind_parameter(Context& context, const Node& reference) {
  TRY(const size_t index, parameter_index(context, reference));
  const Parameters& parameters = context.parameters;
  Value value = parameters.values ? (*parameters.values)[index] : Value();
  context.budget.spend(bytes_of(value));
  TRY_STATUS(context.budget.check());
  if (parameters.types[index] != Type::unknown) return constant(parameters.types[index], std::move(value));
  return untyped(std::move(value), {.parameter = static_cast<uint32_t>(index + 1)});
}

/// The unit of `interval '10' second`, by the bit that the parser sets for it. Empty for other fields.
std::string_view interval_unit(const Node& type_name) {
  static constexpr std::pair<int, std::string_view> units[] = {{1, "month"}, {2, "year"},    {3, "day"},
                                                               {10, "hour"}, {11, "minute"}, {12, "second"}};
  const std::vector<Node> modifiers = type_name["typmods"].items();
  if (modifiers.size() != 1 || type_name["names"].items().back().text() != "interval") return {};
  for (const auto& [bit, unit] : units)
    if (modifiers[0].integer_constant() == 1 << bit) return unit;
  return {};
}

/// A bare number counts in the unit, and what is finer than the unit is cut off.
SqlResult<Expression> interval_literal(std::string text, std::string_view unit) {
  if (text.find_first_not_of("0123456789+-. ") == std::string::npos) text += fmt::format(" {}", unit);
  TRY(const Value value, parse_text(Type::interval, text));
  Interval interval = std::get<Interval>(value);
  constexpr int64_t minute_us = 60'000'000;
  if (unit == "year") interval.months -= interval.months % 12;
  if (unit == "year" || unit == "month") interval.days = 0;
  if (unit == "year" || unit == "month" || unit == "day") interval.microseconds = 0;
  if (unit == "hour") interval.microseconds -= interval.microseconds % (60 * minute_us);
  if (unit == "minute") interval.microseconds -= interval.microseconds % minute_us;
  return constant(Type::interval, interval);
}

bool needs_mark(const Block& block, const Expression& value) {
  return value.type == Type::text && has_columns(value) && block.context.may_read_origins();
}

SqlResult<Expression> bind_cast(Block& block, const Node& cast) {
  const std::string_view unit = interval_unit(cast["typeName"]);
  const Node literal = cast["arg"]["sval"]["sval"];
  if (!unit.empty() && literal && !cast["typeName"]["arrayBounds"])
    return located(cast["arg"], interval_literal(std::string(literal.text()), unit));
  TRY(std::optional<Expression> identifier, bind_identifier_cast(block, cast));
  if (identifier) return std::move(*identifier);
  TRY(const LimitedType target, type_of(cast["typeName"]));
  const bool decides_elements = is_array(target.type) && cast["arg"].kind() == "A_ArrayExpr";
  TRY(Expression value, decides_elements ? bind_array_of(block, cast["arg"], element_of(target.type))
                                         : bind_expression(block, cast["arg"]));
  if (target.type == Type::text) {
    if (needs_mark(block, value)) value = cast_mark(std::move(value));
    TRY(value, printed_identifier(block, cast["arg"], std::move(value)));
  }
  return cast_to(block.context, std::move(value), target);
}

SqlResult<Expression> bind_connective(Block& block, const Node& node) {
  std::string_view name = node["boolop"].text();
  name.remove_suffix(std::string_view("_EXPR").size());
  Expressions operands;
  for (const Node& operand : node["args"].items()) {
    TRY(operands.emplace_back(), bind_condition(block, operand, name));
  }
  if (name == "NOT") return negated(std::move(operands[0]));
  return connected(name == "AND" ? Kind::all : Kind::any, std::move(operands));
}

SqlResult<Expression> bind_null_test(Block& block, const Node& node) {
  TRY(Expressions fields, bind_row(block, node["arg"]));
  for (Expression& field : fields) {
    field = null_test(std::move(field));
    if (node["nulltesttype"].text() == "IS_NOT_NULL") field = negated(std::move(field));
  }
  return connected(Kind::all, std::move(fields));
}

SqlResult<Expression> bind_boolean_test(Block& block, const Node& node) {
  std::string name(node["booltesttype"].text());
  std::ranges::replace(name, '_', ' ');
  TRY(Expression test, bind_condition(block, node["arg"], name));
  if (name.ends_with("UNKNOWN"))
    test = null_test(std::move(test));
  else
    test = not_distinct(std::move(test), truth(name.ends_with("TRUE")));
  return name.contains("NOT") ? negated(std::move(test)) : std::move(test);
}

SqlResult<Expression> bind_when(Block& block, const std::optional<Expression>& operand, const Node& when) {
  if (!operand) return bind_condition(block, when["expr"], "CASE/WHEN");
  TRY(Expression left, block.context.budget.copy(*operand));
  TRY(Expression right, bind_expression(block, when["expr"]));
  return located(when, apply_comparison(block.context, "=", std::move(left), std::move(right)));
}

SqlResult<Expression> bind_case(Block& block, const Node& node) {
  std::optional<Expression> operand;
  if (node["arg"]) {
    TRY(operand, bind_expression(block, node["arg"]));
    TRY(operand, decided(block.context, std::move(*operand)));
  }
  Expressions conditions;
  Expressions results = list_of(untyped({}, {}));  // ELSE comes first, as it does in the choice of the type
  for (const Node& when : node["args"].items()) {
    TRY(conditions.emplace_back(), bind_when(block, operand, when));
    TRY(results.emplace_back(), bind_expression(block, when["result"]));
  }
  if (node["defresult"]) {
    TRY(results[0], bind_expression(block, node["defresult"]));
  }
  TRY(const Type type, unify(block.context, results, "CASE"));
  Expressions arms;
  for (size_t i = 0; i < conditions.size(); ++i) {
    arms.push_back(std::move(conditions[i]));
    arms.push_back(std::move(results[i + 1]));
  }
  arms.push_back(std::move(results[0]));
  return compound(Kind::choice, type, std::move(arms));
}

SqlResult<Expression> bind_coalesce(Block& block, const Node& node) {
  TRY(Expressions values, bind_list(block, node["args"]));
  TRY(const Type type, unify(block.context, values, "COALESCE"));
  return compound(Kind::coalesce, type, std::move(values));
}

SqlResult<Expression> bind_extreme(Block& block, const Node& node) {
  TRY(Expressions values, bind_list(block, node["args"]));
  return apply_function(block.context, node["op"].text() == "IS_LEAST" ? "least" : "greatest", std::move(values));
}

SqlResult<Expression> bind_collate(Block& block, const Node& node) {
  TRY_STATUS(check_collation(node));
  TRY(Expression value, bind_expression(block, node["arg"]));
  if (needs_mark(block, value) && node["collname"].items().back().text() != "default")
    return collation_mark(std::move(value));
  if (element_of(value.type) == Type::text || value.type == Type::unknown) return value;
  return sql_error(sqlstate::datatype_mismatch, "collations are not supported by type {}", name_of(value.type));
}

SqlResult<Expression> bind_by_kind(Block& block, const Node& node) {
  using Bind = SqlResult<Expression> (*)(Block&, const Node&);
  static constexpr std::pair<std::string_view, Bind> binders[] = {
      {"ColumnRef", bind_column},
      {"A_Expr", bind_operator},
      {"FuncCall", bind_call},
      {"TypeCast", bind_cast},
      {"BoolExpr", bind_connective},
      {"NullTest", bind_null_test},
      {"BooleanTest", bind_boolean_test},
      {"CaseExpr", bind_case},
      {"CoalesceExpr", bind_coalesce},
      {"MinMaxExpr", bind_extreme},
      {"CollateClause", bind_collate},
      {"SubLink", bind_subquery},
      {"A_ArrayExpr", bind_array},
      {"A_Indirection", bind_indirection},
      {"GroupingFunc", bind_grouping},
  };
  const std::string_view kind = node.kind();
  if (kind == "A_Const") return bind_constant(node);
  if (kind == "ParamRef") return bind_parameter(block.context, node);
  if (kind == "SQLValueFunction") return bind_value_function(block.context, node);
  for (const auto& [name, binder] : binders)
    if (kind == name) return binder(block, node);

  if (kind == "SetToDefault") return sql_error(sqlstate::syntax_error, "DEFAULT is not allowed in this context");
  if (kind == "RowExpr")
    return unsupported(node, "a row outside a comparison, count() and the functions that make JSON");
  if (kind == "NamedArgExpr") return unsupported(node, "a named argument");
  return unsupported(node, fmt::format("an expression of the kind {}", kind));
}

}  // namespace

SqlResult<Expression> bind_expression(Block& block, const Node& node) {
  TRY_STATUS(charge_work(sizeof(Expression) * plan_byte_work));
  size_t& depth = block.context.expression_depth;
  if (depth == expression_depth_max)
    return error_at(node, sql_error(sqlstate::statement_too_complex, "expression is nested too deeply"));
  ++depth;
  SqlResult<Expression> result = bind_by_kind(block, node);
  --depth;
  const bool is_conditional = node.kind() == "CaseExpr" || node.kind() == "CoalesceExpr";
  if (result && is_conditional && !block.sets.empty() && refers_to(*result, Slot::set))
    return error_at(node, misplaced_set(node.kind() == "CaseExpr" ? "CASE" : "COALESCE"));
  return located(node, std::move(result));
}

SqlResult<Expressions> bind_list(Block& block, const Node& list) {
  Expressions values;
  for (const Node& item : list.items()) {
    TRY(values.emplace_back(), bind_expression(block, item));
  }
  return values;
}

SqlResult<Expression> bind_condition(Block& block, const Node& node, std::string_view construct) {
  TRY(Expression value, bind_expression(block, node));
  return located(node, argument_of(block.context, std::move(value), Type::boolean, construct));
}

SqlResult<Expressions> bind_conjuncts(Block& block, const Node& node) {
  Expressions conjuncts;
  if (!node) return conjuncts;
  TRY(Expression condition, bind_condition(block, node, block.clause.name));
  split_conjuncts(std::move(condition), conjuncts);
  return conjuncts;
}

SqlResult<size_t> parameter_index(Context& context, const Node& reference) {
  if (context.is_for_view()) return unsupported(reference, "a parameter in a view");
  Parameters& parameters = context.parameters;
  const int64_t number = reference["number"].integer();
  const size_t count = parameters.values ? parameters.values->size() : parameters_max;
  if (number < 1 || std::cmp_greater(number, count))
    return error_at(reference, sql_error(sqlstate::undefined_parameter, "there is no parameter ${}", number));
  if (std::cmp_greater(number, parameters.types.size())) parameters.types.resize(number, Type::unknown);
  context.lacks_values = !parameters.values;
  return number - 1;
}

SqlResult<std::string_view> built_in_name(const Node& names) {
  const std::vector<Node> parts = names.items();
  if (parts.size() == 1 ||
      (parts.size() == 2 && (parts[0].text() == system_schema || parts[0].text() == information_schema)))
    return parts.back().text();
  return sql_error(sqlstate::undefined_function, "function or operator {}.{} does not exist", parts[0].text(),
                   parts.back().text());
}

SqlStatus check_collation(const Node& clause) {
  const std::string_view name = clause["collname"].items().back().text();
  if (name == "C" || name == "POSIX" || name == "default") return {};
  return unsupported(clause, fmt::format("collation \"{}\"", name), "Texts are compared by their bytes.");
}

}  // namespace asterism::streams::sql
