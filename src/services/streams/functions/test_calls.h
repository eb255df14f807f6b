// A notation for calls in tests, which needs no SQL parser.
#pragma once

#include "services/streams/functions/expression.h"
#include "services/streams/types/formats.h"

namespace asterism::streams {

/// "int4:5" is a constant, "int4" a null, and ":abc" a literal of unknown type.
inline SqlResult<Expression> constant_written(std::string_view text) {
  const size_t colon = text.find(':');
  Expression constant{.type = type_named(text.substr(0, colon)).value_or(Type::unknown)};
  if (colon == std::string_view::npos) return constant;
  TRY(constant.value, parse_text(constant.type, text.substr(colon + 1)));
  return constant;
}

inline Expression call_of(const Function* function, std::vector<Expression> arguments) {
  return {.kind = Expression::Kind::call,
          .type = function->result,
          .function = function,
          .arguments = std::move(arguments)};
}

/// Resolves the call and casts its arguments, as the planner does. A name such as "::int4" is a cast.
inline SqlResult<Expression> call_written(std::string_view name, const std::vector<std::string>& written) {
  std::vector<Expression> arguments;
  std::vector<Type> types;
  for (const std::string& text : written) {
    TRY(Expression argument, constant_written(text));
    types.push_back(argument.type);
    arguments.push_back(std::move(argument));
  }
  if (name.starts_with("::")) {
    const Type target = *type_named(name.substr(2));
    if (const Function* cast = find_cast(types[0], target, CastContext::explicit_cast)) return call_of(cast, arguments);
    return sql_error(sqlstate::cannot_coerce, "cannot cast type {} to {}", name_of(types[0]), name_of(target));
  }
  const bool is_function = name[0] >= 'a' && name[0] <= 'z';
  TRY(const Function* function, is_function ? resolve_function(name, types) : resolve_operator(name, types));
  for (size_t i = 0; i < types.size(); ++i) {
    const Type parameter = function->parameters[i];
    if (parameter != types[i] && parameter != Type::unknown)
      arguments[i] = call_of(find_cast(types[i], parameter, CastContext::implicit), {arguments[i]});
  }
  return call_of(function, std::move(arguments));
}

/// The result in the notation of constants, or the error's code and message.
inline std::string outcome_of(std::string_view name, const std::vector<std::string>& arguments) {
  const auto call = call_written(name, arguments);
  const auto value = call ? evaluate(*call, {}) : std::unexpected(call.error());
  if (!value) return value.error().state + " " + value.error().message;
  std::string text(short_name_of(call->type));
  if (is_null(*value)) return text;
  text += ':';
  append_text(call->type, *value, text);
  return text;
}

}  // namespace asterism::streams
