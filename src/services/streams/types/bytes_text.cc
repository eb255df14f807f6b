#include "services/streams/types/bytes_text.h"

#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

SqlResult<int> take_hex_digit(Scanner& in) {
  if (in.at_end())
    return sql_error(sqlstate::invalid_parameter_value, "invalid hexadecimal data: odd number of digits");
  const int value = hex_digit_value(in.peek());
  if (value < 0)
    return sql_error(sqlstate::invalid_parameter_value, "invalid hexadecimal digit: \"{}\"",
                     excerpt_of(first_characters(in.rest(), 1)));
  in.take_bytes(1);
  return value;
}

bool is_octal_byte(std::string_view digits) {
  return digits.size() == 3 && digits[0] <= '3' && digits.find_first_not_of("01234567") == std::string_view::npos;
}

}  // namespace

SqlResult<Bytes> parse_bytea(std::string_view text) {
  return text.starts_with("\\x") ? parse_hex(text.substr(2)) : parse_escaped(text);
}

SqlResult<Bytes> parse_hex(std::string_view text) {
  Scanner in(text);
  Bytes bytes;
  for (in.skip_white_space(); !in.at_end(); in.skip_white_space()) {
    TRY(const int high, take_hex_digit(in));
    TRY(const int low, take_hex_digit(in));
    bytes.push_back(static_cast<char>(high << 4 | low));
  }
  TRY_STATUS(check_value_size(bytes.size()));
  return bytes;
}

SqlResult<Bytes> parse_escaped(std::string_view text) {
  Scanner in(text);
  Bytes bytes;
  while (!in.at_end()) {
    if (!in.take('\\')) {
      bytes += in.take_bytes(in.rest().find('\\'));
    } else if (in.take('\\')) {
      bytes += '\\';
    } else {
      const std::string_view digits = in.take_bytes(3);
      if (!is_octal_byte(digits))
        return sql_error(sqlstate::invalid_text_representation, "invalid input syntax for type bytea");
      bytes += static_cast<char>((digits[0] - '0') << 6 | (digits[1] - '0') << 3 | (digits[2] - '0'));
    }
  }
  TRY_STATUS(check_value_size(bytes.size()));
  return bytes;
}

void append_bytea(BytesView bytes, std::string& out) {
  out += "\\x";
  out += to_hex(bytes);
}

SqlResult<Bytes> parse_uuid(std::string_view text) {
  Scanner in(text);
  const bool has_braces = in.take('{');
  Bytes bytes;
  while (bytes.size() < uuid_bytes) {
    if (!bytes.empty() && bytes.size() % 2 == 0) in.take('-');
    const int high = hex_digit_value(in.peek());
    const int low = hex_digit_value(in.peek(1));
    if (high < 0 || low < 0) return invalid_input(Type::uuid, text);
    in.take_bytes(2);
    bytes.push_back(static_cast<char>(high << 4 | low));
  }
  if (in.rest() != (has_braces ? "}" : "")) return invalid_input(Type::uuid, text);
  return bytes;
}

void append_uuid(BytesView bytes, std::string& out) {
  const std::string digits = to_hex(bytes);
  for (size_t i = 0; i < digits.size(); ++i) {
    if (i == 8 || i == 12 || i == 16 || i == 20) out += '-';
    out += digits[i];
  }
}

}  // namespace asterism::streams
