#include "services/streams/types/scan.h"

#include "services/streams/types/value.h"

namespace asterism::streams {

namespace {

constexpr size_t excerpt_bytes_max = 200;

/// The bytes of the first invalid character, as many as its first byte announces.
std::string_view first_invalid_character(std::string_view bytes) {
  while (!bytes.empty()) {
    const int announced = std::countl_one(static_cast<uint8_t>(bytes[0]));
    const std::string_view character = bytes.substr(0, announced >= 2 && announced <= 4 ? announced : 1);
    if (bytes[0] == '\0' || !is_utf8(character)) return character;
    bytes.remove_prefix(character.size());
  }
  return bytes;
}

}  // namespace

std::string_view without_white_space(std::string_view text) {
  while (!text.empty() && is_white_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_white_space(text.back())) text.remove_suffix(1);
  return text;
}

double fraction_of(std::string_view digits) {
  constexpr size_t digits_max = 18;  // more do not change a double
  int64_t numerator = 0;
  int64_t denominator = 1;
  for (const char digit : digits.substr(0, digits_max)) {
    numerator = numerator * 10 + (digit - '0');
    denominator *= 10;
  }
  return static_cast<double>(numerator) / static_cast<double>(denominator);
}

SqlStatus check_text(std::string_view bytes) {
  if (is_utf8(bytes) && !bytes.contains('\0')) return check_value_size(bytes.size());
  std::string listed;
  for (const char c : first_invalid_character(bytes)) listed += " 0x" + to_hex({&c, 1});
  return sql_error(sqlstate::character_not_in_repertoire, "invalid byte sequence for encoding \"UTF8\":{}", listed);
}

SqlStatus check_value_size(size_t bytes) {
  if (bytes <= value_bytes_max) return {};
  return sql_error(sqlstate::program_limit_exceeded, "value is longer than the maximum of {} bytes", value_bytes_max);
}

std::string excerpt_of(std::string_view input) {
  const std::string_view shown = cut_utf8(input.substr(0, input.find('\0')), excerpt_bytes_max);
  return to_utf8(shown) + (shown.size() < input.size() ? "..." : "");
}

std::unexpected<SqlError> invalid_input(Type type, std::string_view input) {
  const bool is_time = is_timestamp(type) || type == Type::date || type == Type::time || type == Type::interval;
  return sql_error(is_time ? sqlstate::invalid_datetime_format : sqlstate::invalid_text_representation,
                   "invalid input syntax for type {}: \"{}\"", type == Type::timestamp ? "timestamp" : name_of(type),
                   excerpt_of(input));
}

std::unexpected<SqlError> out_of_range(Type type) {
  if (is_timestamp(type)) return sql_error(sqlstate::datetime_field_overflow, "timestamp out of range");
  const bool is_time = type == Type::date || type == Type::interval;
  return sql_error(is_time ? sqlstate::datetime_field_overflow : sqlstate::numeric_value_out_of_range,
                   "{} out of range", name_of(type));
}

std::unexpected<SqlError> division_by_zero_error() { return sql_error(sqlstate::division_by_zero, "division by zero"); }

}  // namespace asterism::streams
