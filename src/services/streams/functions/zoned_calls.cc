#include "services/streams/functions/zoned_calls.h"

#include <algorithm>

#include "services/streams/functions/registry.h"
#include "services/streams/types/time_text.h"

namespace asterism::streams {

namespace {

const std::string* constant_text_of(const Expression& argument) {
  return argument.kind == Expression::Kind::constant ? std::get_if<std::string>(&argument.value) : nullptr;
}

/// Whether the call may meet the name of a zone, or a pattern that to_char refuses. Also for functions that
/// exist only with a zone.
bool needs_zone_even_in_utc(const Expression& call) {
  const std::string_view name = call.function->name;
  const std::vector<Expression>& arguments = call.arguments;
  if (name == "cast") return element_of(arguments[0].type) == Type::text && element_of(call.type) == Type::timestamptz;
  if (name == "timezone") {
    const std::string* zone = constant_text_of(arguments[0]);
    return arguments[0].type == Type::text && (zone == nullptr || !parse_zone(*zone));
  }
  if (name == "to_char") {
    const std::string* format = constant_text_of(arguments[1]);
    return format == nullptr || !has_only_known_patterns(*format);
  }
  if (name == "to_date" || name == "to_timestamp") return arguments.size() == 2;
  return (name == "date_trunc" && arguments.size() == 3) || (name == "make_timestamptz" && arguments.size() == 7);
}

bool may_count_days(const Expression& argument) {
  const auto* span = std::get_if<Interval>(&argument.value);
  return argument.type == Type::interval && (span == nullptr || span->days != 0 || span->months != 0);
}

bool reads_local_time(const Expression& call) {
  static constexpr std::string_view names[] = {"cast",
                                               "extract",
                                               "date_part",
                                               "date_trunc",
                                               "age",
                                               "to_char",
                                               "make_timestamptz",
                                               "concat",
                                               "concat_ws",
                                               "format",
                                               "array_to_string",
                                               "to_json",
                                               "to_jsonb",
                                               "array_to_json",
                                               "json_build_array",
                                               "jsonb_build_array",
                                               "json_build_object",
                                               "jsonb_build_object"};
  const auto has_instants = [](const Expression& term) { return element_of(term.type) == Type::timestamptz; };
  if (!has_instants(call) && std::ranges::none_of(call.arguments, has_instants)) return false;
  const std::string_view name = call.function->name;
  if (name == "+" || name == "-" || name == "generate_series")
    return std::ranges::any_of(call.arguments, may_count_days);
  return name == "||" ? call.type == Type::text : std::ranges::count(names, name) > 0;
}

}  // namespace

void bind_zone(Expression& call, std::string_view zone) {
  if (needs_zone_even_in_utc(call) || (zone != "UTC" && reads_local_time(call))) call.value = std::string(zone);
}

}  // namespace asterism::streams
