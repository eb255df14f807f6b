#include "services/tables/cql/functions/json_print.h"

#include <cfloat>
#include <cmath>

#include "engine/base/ascii.h"
#include "engine/base/work.h"
#include "services/tables/language/literal.h"

namespace asterism::cql {

namespace {

Answer<void> print_json_string(std::string_view text, std::string& out) {
  constexpr std::string_view escaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view letters = "\"\\bfnrt";
  out += '"';
  for (const char c : text) {
    const auto code = static_cast<uint8_t>(c);
    if (code >= ' ' && c != '"' && c != '\\') {
      out += c;
      continue;
    }
    out += '\\';
    if (const size_t at = escaped.find(c); at != std::string_view::npos) {
      out += letters[at];
    } else {
      out += fmt::format("u{:04X}", code);
    }
    if (out.size() > computed_value_bytes_max) break;
  }
  out += '"';
  return check_computed_size(out.size());
}

/// Java writes a plus sign before years of more than four digits.
std::string with_year_sign(const std::string& date) { return date.find('-') > 4 ? "+" + date : date; }

/// Java 17 prints whole numbers below 2^63 with more digits than are needed to read them back: it rounds off only the
/// places whose unit is at most a quarter of the distance to the next float.
std::string json_float_text(TypeKind kind, BytesView value) {
  const double number = load_float(kind, value);
  if (!std::isfinite(number)) return "null";
  int bits = 0;
  std::frexp(number, &bits);
  const int missing_bits = bits - (kind == TypeKind::float_ ? FLT_MANT_DIG : DBL_MANT_DIG);
  if (missing_bits <= 0 || bits > 63) return cast_to_text(kind, value);
  const uint64_t distance = uint64_t{1} << missing_bits;
  uint64_t unit = 1;
  while (unit * 10 <= distance / 4) unit *= 10;
  const auto whole = static_cast<uint64_t>(std::abs(number));
  std::string digits = std::to_string((whole + unit / 2) / unit * unit);
  const size_t exponent = digits.size() - 1;
  while (digits.size() > 2 && digits.back() == '0') digits.pop_back();
  return fmt::format("{}{}.{}E{}", number < 0 ? "-" : "", digits[0], digits.substr(1), exponent);
}

/// The text of a scalar value, without quotes.
std::string json_scalar_text(TypeKind kind, BytesView value) {
  if (kind == TypeKind::timestamp) {
    std::string text = print_timestamp(load_long(value));
    text[text.find('T')] = ' ';
    return with_year_sign(text);
  }
  if (is_float(kind)) return json_float_text(kind, value);
  std::string text = cast_to_text(kind, value);
  if (kind == TypeKind::date) return with_year_sign(text);
  if (kind == TypeKind::duration && text == "0ns") return "";
  return text;
}

Answer<void> print_json_map_key(const DataType& type, MaybeView value, std::string& out) {
  std::string key;
  TRY_STATUS(print_json(type, value, key));
  if (!key.starts_with('"')) return print_json_string(key, out);
  out += key;
  return {};
}

/// A name that would be folded to lower case when it is read gets quotes of its own.
std::string json_key(const std::string& name) { return name == folded(name) ? name : fmt::format("\"{}\"", name); }

Answer<void> print_json_nested(const DataType& type, BytesView value, std::string& out) {
  const auto types = type.arguments();
  const bool is_map = type.kind() == TypeKind::map, is_object = is_map || type.is_user_type();
  auto items = split_collection(type, value);
  if (type.has_fields()) items.resize(types.size());
  out += is_object ? '{' : '[';
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += is_map && i % 2 == 1 ? ": " : ", ";
    if (type.is_user_type()) {
      TRY_STATUS(print_json_string(json_key(type.names().fields[i]), out));
      out += ": ";
    }
    TRY_STATUS((is_map && i % 2 == 0 ? print_json_map_key : print_json)(types[i % types.size()], items[i], out));
  }
  out += is_object ? '}' : ']';
  return {};
}

}  // namespace

Answer<void> print_json(const DataType& type, MaybeView value, std::string& out) {
  spend_work(1);
  TRY_STATUS(check_computed_size(out.size()));
  if (!value) {
    out += "null";
    return {};
  }
  const TypeKind kind = type.kind();
  if (!type.arguments().empty()) return print_json_nested(type, *value, out);
  if (is_text(kind) || is_missing(kind, value)) return print_json_string(*value, out);
  TRY_STATUS(answer(validate(type, *value)));
  const std::string text = json_scalar_text(kind, *value);
  if (!is_number(kind) && kind != TypeKind::boolean) return print_json_string(text, out);
  out += text;
  return {};
}

FunctionPtr json_row_function(std::vector<std::string> names, const std::vector<DataType>& types) {
  for (std::string& name : names) name = json_key(name);
  auto body = [names = std::move(names), types](const FunctionContext&, Values values) -> Answer<MaybeBytes> {
    std::string out = "{";
    for (size_t i = 0; i < values.size(); ++i) {
      if (i > 0) out += ", ";
      TRY_STATUS(print_json_string(names[i], out));
      out += ": ";
      TRY_STATUS(print_json(types[i], values[i], out));
    }
    out += '}';
    return out;
  };
  return make_function("[json]", types, TypeKind::text, std::move(body));
}

}  // namespace asterism::cql
