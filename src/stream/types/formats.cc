#include "stream/types/formats.h"

#include "stream/types/number_text.h"
#include "stream/types/scan.h"

namespace asterism::stream {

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

}  // namespace

SqlResult<Value> parse_text(Type type, std::string_view text) {
  if (type == Type::boolean) return parse_boolean(text);
  if (is_integer(type)) return parse_integer(type, text);
  if (is_float(type)) return parse_float(type, text);
  if (type == Type::numeric) return Numeric::parse(text);
  if (type != Type::text && type != Type::unknown)
    return sql_error(sqlstate::feature_not_supported, "input of type {} is not supported", name_of(type));
  TRY_STATUS(check_text(text));
  return std::string(text);
}

void append_text(Type type, const Value& value, std::string& out) {
  if (const auto* truth = std::get_if<bool>(&value)) out += *truth ? 't' : 'f';
  if (const auto* integer = std::get_if<int64_t>(&value)) append_integer(*integer, out);
  if (const auto* real = std::get_if<double>(&value)) append_float(type, *real, out);
  if (const auto* number = std::get_if<Numeric>(&value)) number->append_to(out);
  if (const auto* text = std::get_if<std::string>(&value)) out += *text;
}

SqlResult<Value> fit(Type type, TypeLimit limit, bool is_explicit, Value value) {
  if (is_null(value)) return value;
  if (type == Type::text) return fit_text(limit.length, is_explicit, std::get<std::string>(std::move(value)));
  if (type == Type::numeric) return fit_numeric(limit, std::get<Numeric>(value));
  return value;
}

}  // namespace asterism::stream
