#include "services/keys/resp/number.h"

#include <fmt/format.h>

#include <charconv>
#include <cmath>

#include "engine/base/parse_as.h"

namespace asterism::keys::resp {

namespace {

constexpr size_t decimals = 17;
constexpr double exact_below = 1e20;
__extension__ using FixedPoint = __int128;

std::string without_exponent(double number) {
  char text[400];
  return {text, std::to_chars(text, std::end(text), number, std::chars_format::fixed).ptr};
}

/// In units of the last decimal. The number lies below exact_below.
FixedPoint to_fixed_point(BytesView text, double number) {
  std::string digits = text.find_first_of("eE") == BytesView::npos ? std::string(text) : without_exponent(number);
  if (!digits.contains('.')) digits += '.';
  digits.resize(digits.find('.') + 1 + decimals, '0');
  FixedPoint units = 0;
  for (const char digit : digits)
    if (digit >= '0' && digit <= '9') units = units * 10 + (digit - '0');
  return number < 0 ? -units : units;
}

}  // namespace

std::optional<int64_t> parse_integer(BytesView text) {
  if ((text.starts_with('0') && text.size() > 1) || text.starts_with("-0")) return std::nullopt;
  return parse_as<int64_t>(text);
}

std::optional<double> parse_double(BytesView text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  const std::optional<double> number = parse_as<double>(text);
  return number && !std::isnan(*number) ? number : std::nullopt;
}

std::optional<std::string> add_decimals(BytesView first, BytesView second) {
  const double left = parse_double(first).value_or(NAN), right = parse_double(second).value_or(NAN);
  if (!std::isfinite(left + right)) return std::nullopt;
  if (std::max(std::abs(left), std::abs(right)) >= exact_below) return without_exponent(left + right);
  const FixedPoint sum = to_fixed_point(first, left) + to_fixed_point(second, right);
  std::string text = fmt::format("{:0{}}", sum < 0 ? -sum : sum, decimals + 1);
  text.insert(text.size() - decimals, ".");
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return sum < 0 ? "-" + text : text;
}

}  // namespace asterism::keys::resp
