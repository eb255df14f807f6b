#include "services/streams/types/formats.h"

#include <cmath>

#include "services/streams/types/array.h"
#include "services/streams/types/bytes_text.h"
#include "services/streams/types/calendar.h"
#include "services/streams/types/interval_text.h"
#include "services/streams/types/jsonb.h"
#include "services/streams/types/number_text.h"
#include "services/streams/types/scan.h"
#include "services/streams/types/time_text.h"

namespace asterism::streams {

namespace {

SqlResult<Value> parse_boolean(std::string_view text) {
  const std::string word = folded(without_white_space(text));
  const auto abbreviates = [&](std::string_view full) { return !word.empty() && full.starts_with(word); };
  if (abbreviates("true") || abbreviates("yes") || word == "on" || word == "1") return true;
  if (abbreviates("false") || abbreviates("no") || word == "off" || word == "of" || word == "0") return false;
  return invalid_input(Type::boolean, text);
}

SqlResult<Value> fit_text(size_t length, bool is_explicit, std::string text) {
  const size_t kept = first_characters(text, length).size();
  // The standard lets an assignment cut spaces.
  if (!is_explicit && text.find_first_not_of(' ', kept) != std::string::npos)
    return sql_error(sqlstate::string_data_right_truncation, "value too long for type character varying({})", length);
  text.resize(kept);
  return text;
}

SqlResult<Value> fit_numeric(TypeLimit limit, const Numeric& number) {
  const int scale = std::clamp(limit.scale, -numeric_digits_max, numeric_digits_max);
  const Numeric result = number.rounded(scale);
  if (result.sign() != 0 && result.magnitude() > int64_t{limit.length} - scale)
    return sql_error(sqlstate::numeric_value_out_of_range, "numeric field overflow");
  return result.checked();
}

/// Rounds to so many digits of a second, with halves away from zero.
Int128 rounded_microseconds(int64_t microseconds, int digits) {
  int64_t unit = 1;
  for (int i = std::max(digits, 0); i < 6; ++i) unit *= 10;
  return (Int128{microseconds} + (microseconds < 0 ? -unit : unit) / 2) / unit * unit;
}

bool is_json_number(const Value& value) {
  if (const auto* real = std::get_if<double>(&value)) return std::isfinite(*real);
  const auto* number = std::get_if<Numeric>(&value);
  return number != nullptr && !number->is_nan();
}

SqlResult<Value> parse_array(const Zone* zone, Type element, std::string_view text) {
  TRY(const Value texts, parse_text_array(text));
  return convert_elements(texts,
                          [&](const Value& each) { return parse_text_in(zone, element, std::get<std::string>(each)); });
}

void append_json_array(const Zone* zone, Type element, const Row& elements, std::string& out) {
  out += '[';
  for (const Value& each : elements) {
    if (&each != elements.data()) out += ", ";
    append_json_in(zone, element, each, out);
  }
  out += ']';
}

}  // namespace

SqlResult<Value> parse_text(Type type, std::string_view text) { return parse_text_in(nullptr, type, text); }
void append_text(Type type, const Value& value, std::string& out) { append_text_in(nullptr, type, value, out); }
void append_json(Type type, const Value& value, std::string& out) { append_json_in(nullptr, type, value, out); }

SqlResult<Value> parse_text_in(const Zone* zone, Type type, std::string_view text) {
  if (is_array(type)) return parse_array(zone, element_of(type), text);
  switch (type) {
    case Type::boolean:
      return parse_boolean(text);
    case Type::int2:
    case Type::int4:
    case Type::int8:
      return parse_integer(type, text);
    case Type::float4:
    case Type::float8:
      return parse_float(type, text);
    case Type::numeric:
      return Numeric::parse(text);
    case Type::date:
      return parse_date(text, zone);
    case Type::timestamp:
    case Type::timestamptz:
      return parse_timestamp(type, text, zone);
    case Type::time:
      return parse_time(text);
    case Type::interval:
      return parse_interval(text);
    case Type::jsonb:
      return parse_jsonb(text);
    case Type::bytea:
      return parse_bytea(text);
    case Type::uuid:
      return parse_uuid(text);
    case Type::unknown:
    case Type::text:
      break;
  }
  TRY_STATUS(check_text(text));
  return std::string(text);
}

void append_text_in(const Zone* zone, Type type, const Value& value, std::string& out) {
  if (is_array(type)) return append_array_text(value, std::bind_front(append_text_in, zone, element_of(type)), out);
  switch (type) {
    case Type::boolean:
      return out.push_back(std::get<bool>(value) ? 't' : 'f');
    case Type::int2:
    case Type::int4:
    case Type::int8:
      return append_integer(std::get<int64_t>(value), out);
    case Type::float4:
    case Type::float8:
      return append_float(type, std::get<double>(value), out);
    case Type::numeric:
      return std::get<Numeric>(value).append_to(out);
    case Type::date:
      return append_date(std::get<int64_t>(value), out);
    case Type::timestamp:
    case Type::timestamptz:
      return append_timestamp(type, std::get<int64_t>(value), TimeStyle::sql, zone, out);
    case Type::time:
      return append_clock(std::get<int64_t>(value), out);
    case Type::interval:
      return append_interval(std::get<Interval>(value), out);
    case Type::bytea:
      return append_bytea(std::get<std::string>(value), out);
    case Type::uuid:
      return append_uuid(std::get<std::string>(value), out);
    case Type::unknown:
    case Type::text:
    case Type::jsonb:
      out += std::get<std::string>(value);
  }
}

void append_json_in(const Zone* zone, Type type, const Value& value, std::string& out) {
  if (is_null(value)) {
    out += "null";
  } else if (is_array(type)) {
    append_json_array(zone, element_of(type), elements_of(value), out);
  } else if (type == Type::boolean) {
    out += std::get<bool>(value) ? "true" : "false";
  } else if (type == Type::text || type == Type::unknown) {
    append_json_string(std::get<std::string>(value), out);
  } else if (is_timestamp(type)) {
    out += '"';
    append_timestamp(type, std::get<int64_t>(value), TimeStyle::json, zone, out);
    out += '"';
  } else if (is_float(type) && is_json_number(value)) {
    std::string text;
    append_text(type, value, text);
    Numeric::parse(text)->append_to(out);  // every finite float is within the limits of numeric
  } else if (is_integer(type) || type == Type::jsonb || is_json_number(value)) {
    append_text(type, value, out);
  } else {
    std::string text;
    append_text(type, value, text);
    append_json_string(text, out);
  }
}

SqlResult<Value> fit(Type type, TypeLimit limit, bool is_explicit, Value value) {
  if (is_null(value)) return value;
  if (is_array(type)) return convert_elements(value, std::bind_front(fit, element_of(type), limit, is_explicit));
  if (type == Type::text) return fit_text(limit.length, is_explicit, std::get<std::string>(std::move(value)));
  if (type == Type::numeric) return fit_numeric(limit, std::get<Numeric>(value));
  if (is_timestamp(type) && !is_infinite_timestamp(std::get<int64_t>(value)))
    return checked_timestamp(rounded_microseconds(std::get<int64_t>(value), limit.length));
  if (type == Type::time) return static_cast<int64_t>(rounded_microseconds(std::get<int64_t>(value), limit.length));
  if (const auto* span = std::get_if<Interval>(&value))
    return checked_interval(span->months, span->days, rounded_microseconds(span->microseconds, limit.length));
  return value;
}

}  // namespace asterism::streams
