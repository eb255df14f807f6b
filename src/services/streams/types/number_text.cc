#include "services/streams/types/number_text.h"

#include <charconv>
#include <cmath>

#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

/// Without the white space and the plus sign, which from_chars does not take.
std::string_view bare_number(std::string_view text) {
  text = without_white_space(text);
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  return text;
}

}  // namespace

SqlResult<int64_t> parse_integer(Type type, std::string_view text) {
  const std::string_view number = bare_number(text);
  int64_t value = 0;
  const auto [end, error] = std::from_chars(number.begin(), number.end(), value);
  if (error == std::errc::result_out_of_range || !is_in_range(type, value))
    return sql_error(sqlstate::numeric_value_out_of_range, "value \"{}\" is out of range for type {}", excerpt_of(text),
                     name_of(type));
  if (error != std::errc{} || end != number.end()) return invalid_input(type, text);
  return value;
}

SqlResult<double> parse_float(Type type, std::string_view text) {
  const std::string_view number = bare_number(text);
  double wide = 0;
  float narrow = 0;
  const auto [end, error] = type == Type::float4 ? std::from_chars(number.begin(), number.end(), narrow)
                                                 : std::from_chars(number.begin(), number.end(), wide);
  if (error == std::errc::result_out_of_range)
    return sql_error(sqlstate::numeric_value_out_of_range, "\"{}\" is out of range for type {}", excerpt_of(text),
                     name_of(type));
  if (error != std::errc{} || end != number.end()) return invalid_input(type, text);
  return type == Type::float4 ? narrow : wide;
}

void append_integer(int64_t value, std::string& out, size_t width) {
  char buffer[24];
  std::string_view digits(buffer, std::to_chars(buffer, std::end(buffer), value).ptr);
  if (value < 0) {
    out += '-';
    digits.remove_prefix(1);
  }
  if (digits.size() < width) out.append(width - digits.size(), '0');
  out += digits;
}

void append_float(Type type, double value, std::string& out) {
  if (!std::isfinite(value)) {
    out += std::isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity";
    return;
  }
  const bool is_narrow = type == Type::float4;
  const double size = std::abs(value);
  const bool is_plain = size == 0 || (is_narrow ? size >= 1e-4F && size < 1e6 : size >= 1e-4 && size < 1e15);
  const auto format = is_plain ? std::chars_format::fixed : std::chars_format::scientific;
  char buffer[40];
  const auto written = is_narrow ? std::to_chars(buffer, std::end(buffer), static_cast<float>(value), format)
                                 : std::to_chars(buffer, std::end(buffer), value, format);
  out.append(buffer, written.ptr);
}

}  // namespace asterism::streams
