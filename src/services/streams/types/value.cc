#include "services/streams/types/value.h"

#include <cmath>

namespace asterism::streams {

namespace {

std::weak_ordering compare_floats(double left, double right) {
  if (left < right) return std::weak_ordering::less;
  if (left > right) return std::weak_ordering::greater;
  return std::isnan(left) <=> std::isnan(right);
}

}  // namespace

std::weak_ordering compare(const Value& left, const Value& right) {
  if (left.index() != right.index()) {
    if (is_null(left) || is_null(right)) return is_null(left) <=> is_null(right);
    return left.index() <=> right.index();
  }
  if (const auto* integer = std::get_if<int64_t>(&left)) return *integer <=> std::get<int64_t>(right);
  if (const auto* text = std::get_if<std::string>(&left)) return *text <=> std::get<std::string>(right);
  if (const auto* number = std::get_if<Numeric>(&left)) return compare(*number, std::get<Numeric>(right));
  if (const auto* real = std::get_if<double>(&left)) return compare_floats(*real, std::get<double>(right));
  if (const auto* truth = std::get_if<bool>(&left)) return *truth <=> std::get<bool>(right);
  if (const auto* span = std::get_if<Interval>(&left)) return length_of(*span) <=> length_of(std::get<Interval>(right));
  return std::weak_ordering::equivalent;
}

size_t memory_of(const Row& row) {
  constexpr size_t inline_text_bytes = 15;
  size_t bytes = sizeof(Row) + row.size() * sizeof(Value);
  for (const Value& value : row) {
    if (const auto* text = std::get_if<std::string>(&value); text && text->size() > inline_text_bytes)
      bytes += text->size();
    if (const auto* number = std::get_if<Numeric>(&value)) bytes += number->heap_bytes();
  }
  return bytes;
}

}  // namespace asterism::streams
