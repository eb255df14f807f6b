// The functions whose results come from the session. They become constants, so views refuse them, but for the time.
#include "engine/base/ascii.h"
#include "engine/base/contains.h"
#include "services/streams/records/time_counts.h"
#include "services/streams/sql/binder.h"
#include "services/streams/sql/time_terms.h"
#include "services/streams/types/array.h"

namespace asterism::streams::sql {

namespace {

Expression text_constant(std::string_view text) { return constant(Type::text, std::string(text)); }

/// The result of a function without arguments.
std::optional<Expression> fact_named(const Context& context, std::string_view name) {
  const SessionFacts& session = context.session;
  constexpr int64_t year_2000_us = 946'684'800'000'000;
  const int64_t now = session.now.us - year_2000_us;
  if (name == "now" || name == "current_timestamp" || name == "transaction_timestamp" || name == "statement_timestamp")
    return constant(Type::timestamptz, now);
  if (name == "localtimestamp") return constant(Type::timestamp, session.zone().local_of(now));
  if (name == "localtime") return constant(Type::time, time_of_day(session.zone().local_of(now)));
  if (name == "current_date") return constant(Type::date, date_of_timestamp(session.zone().local_of(now)));
  if (name == "current_user" || name == "current_role" || name == "session_user" || name == "user")
    return text_constant(session.user);
  if (name == "current_schema") {
    const std::vector<std::string> path = context.catalog.path();
    return path.empty() ? constant(Type::text) : text_constant(path[0]);
  }
  if (name == "current_database" || name == "current_catalog") return text_constant(session.database);
  if (name == "version") return text_constant("PostgreSQL 15.0 (Asterism)");
  if (name == "pg_backend_pid") return constant(Type::int4, int64_t{session.process_id});
  return std::nullopt;
}

SqlResult<Value> constant_argument(Context& context, const Expression& argument, Type type) {
  TRY(Expression typed, argument_of(context, argument, type, "this function"));
  return constant_value(context, std::move(typed), "this function");
}

SqlResult<Expression> current_setting(Context& context, const Expressions& arguments) {
  TRY(const Value name, constant_argument(context, arguments[0], Type::text));
  TRY(const Value may_miss,
      constant_argument(context, arguments.size() > 1 ? arguments[1] : truth(false), Type::boolean));
  if (is_null(name) || is_null(may_miss)) return constant(Type::text);
  const std::string wanted = folded(std::get<std::string>(name));
  if (context.session.settings != nullptr) {
    for (const auto& [setting, value] : *context.session.settings) {
      if (folded(setting) != wanted) continue;
      return context.budget.copy(text_constant(value));
    }
  }
  if (std::get<bool>(may_miss)) return constant(Type::text);
  return sql_error(sqlstate::undefined_object, "unrecognized configuration parameter \"{:.200}\"", wanted);
}

SqlResult<Expression> current_schemas(Context& context, const Expression& argument) {
  TRY(const Value has_implicit, constant_argument(context, argument, Type::boolean));
  std::vector<std::string> path = context.catalog.path();
  if (has_implicit == Value(true) && !contains(path, system_schema)) path.emplace(path.begin(), system_schema);
  return constant(array_of(Type::text), make_array(Row(path.begin(), path.end())));
}

SqlResult<Expression> set_config(Context& context, const Expressions& arguments) {
  if (!context.settings) return unsupported({}, "set_config() outside a SELECT that has only a select list");
  TRY(const Value name, constant_argument(context, arguments[0], Type::text));
  TRY(const Value value, constant_argument(context, arguments[1], Type::text));
  TRY(const Value is_local, constant_argument(context, arguments[2], Type::boolean));
  if (is_null(name) && !context.lacks_values) return sql_error(sqlstate::null_value_not_allowed, "SET requires a name");
  if (is_null(name)) return constant(Type::text);
  context.settings->push_back({.name = std::get<std::string>(name), .is_local = is_local == Value(true)});
  if (!is_null(value)) context.settings->back().value = std::get<std::string>(value);
  return constant(Type::text, value);
}

}  // namespace

SqlStatus refuse_in_view(const Context& context, std::string_view name) {
  if (!context.is_for_view()) return {};
  return unsupported({}, fmt::format("{} in a view", name),
                     "A view depends only on its relations. Use the function in the query that reads the view.");
}

SqlResult<Expression> bind_value_function(Context& context, const Node& node) {
  const std::string name = output_name({.context = context}, node);
  std::optional<Expression> fact = fact_named(context, name);
  if (!fact) return unsupported(node, name, "There is no type time with time zone. Use localtime.");
  if (context.is_for_view() && is_time(fact->type))
    fact = running_time(fact->type, context.session.zone_name());
  else
    TRY_STATUS(refuse_in_view(context, name));
  if (!node["op"].text().ends_with("_N")) return std::move(*fact);
  const TypeLimit precision{.length = static_cast<int32_t>(std::min<int64_t>(node["typmod"].integer(), 6))};
  return cast_to(context, *fact, {.type = fact->type, .limit = precision});
}

SqlResult<std::optional<Expression>> session_function(Context& context, std::string_view name,
                                                      const Expressions& arguments) {
  std::optional<Expression> result;
  if (arguments.empty()) result = fact_named(context, name);
  if (result && context.is_for_view() && is_time(result->type))
    return running_time(result->type, context.session.zone_name());
  if (arguments.size() == 3 && name == "set_config") return set_config(context, arguments);
  if (arguments.size() == 1 && name == "current_schemas") {
    TRY(result, current_schemas(context, arguments[0]));
  }
  if (arguments.size() == 1 && name == "pg_typeof") result = text_constant(name_of(arguments[0].type));
  const bool is_setting =
      name == "current_setting" && (arguments.size() == 1 || arguments.size() == 2) && !has_columns(arguments[0]);
  if (result || is_setting) TRY_STATUS(refuse_in_view(context, fmt::format("{}()", name)));
  if (is_setting) return current_setting(context, arguments);
  return result;
}

}  // namespace asterism::streams::sql
