// The functions between texts, bytes and code points, and md5.
#include "engine/base/base64.h"
#include "engine/base/digest.h"
#include "services/streams/functions/characters.h"
#include "services/streams/functions/registry.h"
#include "services/streams/types/bytes_text.h"
#include "services/streams/types/scan.h"

namespace asterism::streams {

namespace {

std::string base64_lines(BytesView bytes) {
  constexpr size_t line_bytes = 57;  // 76 characters
  std::string text;
  for (size_t at = 0; at < bytes.size(); at += line_bytes) {
    text += to_base64(bytes.substr(at, line_bytes));
    if (at + line_bytes <= bytes.size()) text += '\n';
  }
  return text;
}

SqlResult<Bytes> parse_base64(std::string_view text) {
  std::string symbols;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (is_white_space(c)) continue;
    if (!is_ascii_letter(c) && !is_digit(c) && c != '+' && c != '/' && c != '=')
      return sql_error(sqlstate::invalid_parameter_value, "invalid symbol \"{}\" found while decoding base64 sequence",
                       first_characters(text.substr(i), 1));
    symbols += c;
  }
  Bytes bytes;
  if (symbols.empty()) return bytes;
  const std::string_view padding = std::string_view(symbols).substr(std::min(symbols.find('='), symbols.size()));
  if (!std::string_view("==").starts_with(padding) || !from_base64(symbols, bytes, value_bytes_max))
    return sql_error(sqlstate::invalid_parameter_value, "invalid base64 end sequence");
  return bytes;
}

std::string with_octal_escapes(BytesView bytes) {
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte == 0 || byte >= 0x80)
      text += fmt::format("\\{:03o}", unsigned{byte});
    else
      text.append(c == '\\' ? 2 : 1, c);
  }
  return text;
}

std::unexpected<SqlError> unknown_encoding(std::string_view name) {
  return sql_error(sqlstate::invalid_parameter_value, "unrecognized encoding: \"{}\"", excerpt_of(name));
}

SqlResult<Value> encode_bytes(const Function&, Arguments in) {
  if (equals_folded(in.text(1), "hex")) return checked_text(to_hex(in.text(0)));
  if (equals_folded(in.text(1), "base64")) return checked_text(base64_lines(in.text(0)));
  if (equals_folded(in.text(1), "escape")) return checked_text(with_octal_escapes(in.text(0)));
  return unknown_encoding(in.text(1));
}

SqlResult<Value> decode_text(const Function&, Arguments in) {
  if (equals_folded(in.text(1), "hex")) return parse_hex(in.text(0));
  if (equals_folded(in.text(1), "base64")) return parse_base64(in.text(0));
  if (equals_folded(in.text(1), "escape")) return parse_escaped(in.text(0));
  return unknown_encoding(in.text(1));
}

/// convert_from and convert_to.
SqlResult<Value> convert_utf8(const Function&, Arguments in) {
  if (!equals_folded(in.text(1), "utf8") && !equals_folded(in.text(1), "utf-8"))
    return sql_error(sqlstate::feature_not_supported, "encoding \"{}\" is not supported; only UTF8 is",
                     excerpt_of(in.text(1)));
  TRY_STATUS(check_text(in.text(0)));
  return text_value(in.text(0));
}

SqlResult<Value> md5_digits(const Function&, Arguments in) { return text_value(to_hex(md5(in.text(0)))); }

SqlResult<Value> first_code_point(const Function&, Arguments in) {
  std::string_view text = in.text(0);
  return int64_t{text.empty() ? 0 : take_code_point(text).value};
}

SqlResult<Value> character_of(const Function&, Arguments in) {
  const int64_t code = in.integer(0);
  if (code < 0) return sql_error(sqlstate::invalid_parameter_value, "character number must be positive");
  if (code == 0) return sql_error(sqlstate::program_limit_exceeded, "null character not permitted");
  if (code > 0x10ffff)
    return sql_error(sqlstate::program_limit_exceeded, "requested character too large for encoding: {}", code);
  if (code >= 0xd800 && code < 0xe000)
    return sql_error(sqlstate::program_limit_exceeded, "requested character not valid for encoding: {}", code);
  std::string text;
  append_code_point(text, static_cast<int32_t>(code));
  return text_value(text);
}

SqlResult<Value> hex_digits(const Function& self, Arguments in) {
  const uint64_t mask = self.parameters[0] == Type::int4 ? UINT32_MAX : UINT64_MAX;
  return text_value(fmt::format("{:x}", static_cast<uint64_t>(in.integer(0)) & mask));
}

}  // namespace

void add_encodings(Registry& registry) {
  using enum Type;
  registry.add("encode", {bytea, text}, text, encode_bytes);
  registry.add("decode", {text, text}, bytea, decode_text);
  registry.add("convert_from", {bytea, text}, text, convert_utf8);
  registry.add("convert_to", {text, text}, bytea, convert_utf8);
  registry.add_total("ascii", {text}, int4, first_code_point);
  registry.add("chr", {int4}, text, character_of);
  for (const Type type : {text, bytea}) registry.add_total("md5", {type}, text, md5_digits);
  for (const Type type : {int4, int8}) registry.add_total("to_hex", {type}, text, hex_digits);
}

}  // namespace asterism::streams
