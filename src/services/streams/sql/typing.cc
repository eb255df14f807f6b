#include "services/streams/sql/typing.h"

#include "services/streams/functions/zoned_calls.h"
#include "services/streams/types/array.h"
#include "services/streams/types/formats.h"

namespace asterism::streams::sql {

namespace {

bool can_convert(Type from, Type to, CastContext how) {
  return from == to || from == Type::unknown || find_cast(from, to, how) != nullptr;
}

SqlResult<Expression> read_untyped(Context& context, const Expression& literal, Type type) {
  const Origin origin{.parameter = literal.column, .position = static_cast<uint32_t>(literal.limit.length)};
  if (origin.parameter > 0 && context.parameters.types[origin.parameter - 1] == Type::unknown)
    context.parameters.types[origin.parameter - 1] = type;
  const auto* text = std::get_if<std::string>(&literal.value);
  if (text == nullptr) return constant(type);
  const Zone zone = context.session.zone();
  SqlResult<Value> value = parse_text_in(&zone, type, *text);
  if (value) return constant(type, std::move(*value));
  value.error().position = origin.position;
  return std::unexpected(std::move(value).error());
}

Expression fitted(Kind kind, Expression value, const std::optional<TypeLimit>& limit) {
  if (!limit) return value;
  const Type type = value.type;
  return {.kind = kind, .type = type, .limit = *limit, .arguments = list_of(std::move(value))};
}

Expression call_in_session(const Context& context, const Function& function, Expressions arguments) {
  Expression call = call_of(function, std::move(arguments));
  bind_zone(call, context.session.zone_name());
  return call;
}

SqlResult<Expression> call_with_casts(Context& context, const Function& function, Expressions arguments) {
  for (size_t i = 0; i < arguments.size(); ++i) {
    const Type parameter = function.parameters[i];
    Expression& argument = arguments[i];
    if (parameter == Type::unknown && function.name == "cast") return convert(context, argument, function.result);
    TRY(argument, parameter == Type::unknown ? decided(context, std::move(argument))
                                             : convert(context, std::move(argument), parameter));
  }
  return call_in_session(context, function, std::move(arguments));
}

SqlResult<TypeLimit> limit_of(Type type, std::string_view name, const std::vector<Node>& modifiers) {
  constexpr int32_t text_length_max = 10'485'760, digits_max = 1000, fraction_digits_max = 6;
  const bool has_seconds = is_timestamp(type) || type == Type::time;
  const bool takes_length = name == "varchar" || name == "bpchar" || has_seconds;
  const size_t count_max = type == Type::numeric ? 2 : takes_length ? 1 : 0;
  if (count_max == 0) return sql_error(sqlstate::syntax_error, "type modifier is not allowed for type \"{}\"", name);
  const auto is_integer_constant = [](const Node& modifier) { return static_cast<bool>(modifier["ival"]); };
  if (modifiers.size() > count_max || !std::ranges::all_of(modifiers, is_integer_constant))
    return sql_error(sqlstate::invalid_parameter_value, "invalid type modifier");

  TypeLimit limit{.length = static_cast<int32_t>(modifiers[0].integer_constant())};
  if (modifiers.size() == 2) limit.scale = static_cast<int32_t>(modifiers[1].integer_constant());
  const int32_t least = has_seconds ? 0 : 1;
  const int32_t most = type == Type::numeric ? digits_max : text_length_max;
  if (limit.length < least || limit.length > most)
    return sql_error(sqlstate::invalid_parameter_value, "{} for type {} must be between {} and {}",
                     type == Type::text ? "length" : "precision", name, least, most);
  if (limit.scale < -digits_max || limit.scale > digits_max)
    return sql_error(sqlstate::invalid_parameter_value, "NUMERIC scale {} must be between -1000 and 1000", limit.scale);
  if (has_seconds) limit.length = std::min(limit.length, fraction_digits_max);
  return limit;
}

/// Without its array bounds.
SqlResult<LimitedType> element_type_of(const Node& name) {
  static constexpr std::string_view serial[] = {"serial", "bigserial", "smallserial", "serial2", "serial4", "serial8"};
  static constexpr std::string_view absent[] = {"timetz", "regclass", "regtype", "regproc", "regnamespace",
                                                "inet",   "cidr",     "money",   "bit",     "varbit",
                                                "xml",    "macaddr",  "point",   "tsvector"};
  TRY_STATUS(expect_only(name, {"names", "typmods", "typemod", "arrayBounds"}));
  const std::vector<Node> parts = name["names"].items();
  const std::string_view last = parts.back().text();
  if (std::ranges::count(serial, last) > 0) return unsupported(name, "type serial", "There are no sequences.");
  if (std::ranges::count(absent, last) > 0) return unsupported(name, fmt::format("type {}", last));
  const bool is_built_in = parts.size() == 1 || (parts.size() == 2 && parts[0].text() == "pg_catalog");
  const std::optional<Type> type = is_built_in ? type_named(last == "char" ? "text" : last) : std::nullopt;
  if (!type || type == Type::unknown)
    return error_at(name, sql_error(sqlstate::undefined_object, "type \"{}\" does not exist", last));

  LimitedType result{.type = *type};
  if (!name["typmods"]) return result;
  if (type == Type::interval) return unsupported(name, "type interval with these fields or a precision");
  TRY(result.limit, located(name, limit_of(*type, last, name["typmods"].items())));
  return result;
}

}  // namespace

SqlResult<LimitedType> type_of(const Node& name) {
  if (name["arrayBounds"].items().size() > 1) return error_at(name, several_dimensions());
  TRY(LimitedType type, element_type_of(name));
  if (name["arrayBounds"]) type.type = array_of(type.type);
  return type;
}

Expression untyped(Value value, Origin origin) {
  // The origin is kept in fields that constants do not use.
  return {.value = std::move(value),
          .column = origin.parameter,
          .limit = {.length = static_cast<int32_t>(origin.position)}};
}

SqlResult<Expression> convert(Context& context, Expression value, Type type, CastContext how) {
  if (value.type == type) return value;
  if (value.type == Type::unknown) return read_untyped(context, value, type);
  const Function* cast = find_cast(value.type, type, how);
  if (cast == nullptr)
    return sql_error(sqlstate::cannot_coerce, "cannot cast type {} to {}", name_of(value.type), name_of(type));
  return call_in_session(context, *cast, list_of(std::move(value)));
}

SqlResult<Expression> decided(Context& context, Expression value) {
  if (value.type != Type::unknown) return value;
  return read_untyped(context, value, Type::text);
}

SqlResult<Expression> cast_to(Context& context, Expression value, const LimitedType& target) {
  TRY(value, convert(context, std::move(value), target.type, CastContext::explicit_cast));
  return fitted(Kind::fit_explicit, std::move(value), target.limit);
}

SqlResult<Expression> assigned(Context& context, Expression value, const Column& column) {
  if (!can_convert(value.type, column.type, CastContext::assignment))
    return error_at({},
                    sql_error(sqlstate::datatype_mismatch, "column \"{}\" is of type {} but expression is of type {}",
                              column.name, name_of(column.type), name_of(value.type)),
                    "You will need to rewrite or cast the expression.");
  TRY(value, convert(context, std::move(value), column.type, CastContext::assignment));
  return fitted(Kind::fit, std::move(value), column.limit);
}

SqlResult<Expression> argument_of(Context& context, Expression value, Type type, std::string_view construct) {
  if (!can_convert(value.type, type, CastContext::assignment))
    return sql_error(sqlstate::datatype_mismatch, "argument of {} must be type {}, not type {}", construct,
                     name_of(type), name_of(value.type));
  return convert(context, std::move(value), type, CastContext::assignment);
}

SqlResult<Type> unify(Context& context, Expressions& values, std::string_view construct) {
  TRY(const Type type, common_type(types_of(values), construct));
  for (Expression& value : values) {
    TRY(value, convert(context, std::move(value), type));
  }
  return type;
}

Expression comparable(Expression value) {
  if (element_of(value.type) != Type::jsonb) return value;
  if (is_array(value.type)) return call_of(*function_with("jsonb_order_key(_jsonb)_bytea"), list_of(std::move(value)));
  return call_of(*function_with("jsonb_order_key(jsonb)bytea"), list_of(std::move(value)));
}

const Expression& compared_value(const Expression& key) {
  return is_call(key, "jsonb_order_key") ? key.arguments[0] : key;
}

SqlResult<Expression> apply_function(Context& context, std::string_view name, Expressions arguments) {
  if (arguments.size() == 1 && type_named(name) == arguments[0].type) return std::move(arguments[0]);
  TRY(const Function* function, resolve_function(name, types_of(arguments)));
  if (function->result == Type::jsonb && (name == "greatest" || name == "least")) {
    TRY(function, resolve_function(fmt::format("jsonb_order_{}", name), function->parameters));
  }
  return call_with_casts(context, *function, std::move(arguments));
}

SqlResult<Expression> apply_operator(Context& context, std::string_view name, Expressions operands) {
  TRY(const Function* function, resolve_operator(name, types_of(operands)));
  TRY(Expression call, call_with_casts(context, *function, std::move(operands)));
  static constexpr std::string_view comparisons[] = {"=", "<>", "<", "<=", ">", ">="};
  const bool is_containment = is_array(function->parameters[0]) && function->result == Type::boolean;
  if (element_of(function->parameters[0]) != Type::jsonb ||
      (std::ranges::count(comparisons, name) == 0 && !is_containment))
    return call;
  for (Expression& operand : call.arguments) operand = comparable(std::move(operand));
  return apply_operator(context, name, std::move(call.arguments));
}

SqlResult<Expression> apply_comparison(Context& context, std::string_view name, Expression left, Expression right) {
  TRY(Expression result, apply_operator(context, name, list_of(std::move(left), std::move(right))));
  if (result.type == Type::boolean) return result;
  return sql_error(sqlstate::datatype_mismatch, "operator {} must yield type boolean, not type {}", name,
                   name_of(result.type));
}

SqlResult<Value> constant_value(Context& context, Expression expression, std::string_view construct) {
  if (has_columns(expression))
    return sql_error(sqlstate::feature_not_supported, "{} supports only constants and parameters", construct);
  fold(expression, context.budget);
  TRY_STATUS(context.budget.check());
  if (expression.kind == Kind::constant) return std::move(expression.value);
  SqlResult<Value> value = evaluate(expression, {});
  // The error may come from a null that stands for a parameter.
  if (!value && context.lacks_values) return Value();
  return value;
}

}  // namespace asterism::streams::sql
