#include "services/streams/types/jsonb.h"

#include <map>

#include "engine/base/utf8.h"
#include "services/streams/types/value.h"
#include "services/streams/types/work_meter.h"

namespace asterism::streams {

namespace {

/// The characters with a short escape, and their letters in the same order.
constexpr std::string_view escaped_characters = "\"\\\b\f\n\r\t/";
constexpr std::string_view escape_letters = "\"\\bfnrt/";

bool needs_no_escape(char c) { return c != '"' && c != '\\' && static_cast<uint8_t>(c) >= 0x20; }
bool is_json_space(char c) { return c == ' ' || c == '\n' || c == '\t' || c == '\r'; }

std::unexpected<SqlError> invalid_json() {
  return sql_error(sqlstate::invalid_text_representation, "invalid input syntax for type json");
}

/// Takes four hexadecimal digits; -1 if they are not there.
int32_t take_code_unit(Scanner& in) {
  int32_t unit = 0;
  for (size_t i = 0; i < 4; ++i) {
    const int digit = hex_digit_value(in.peek(i));
    if (digit < 0) return -1;
    unit = unit << 4 | digit;
  }
  in.take_bytes(4);
  return unit;
}

/// Takes what follows "\u".
SqlStatus take_unicode_escape(Scanner& in, std::string& out) {
  int32_t code = take_code_unit(in);
  if (code == 0) return sql_error(sqlstate::untranslatable_character, "unsupported Unicode escape sequence");
  if (code < 0 || is_low_surrogate(code)) return invalid_json();
  if (is_high_surrogate(code)) {
    const int32_t low = in.take('\\') && in.take('u') ? take_code_unit(in) : -1;
    if (!is_low_surrogate(low)) return invalid_json();
    code = from_surrogates(code, low);
  }
  append_code_point(out, code);
  return {};
}

SqlResult<std::string> take_json_string(Scanner& in) {
  if (!in.take('"')) return invalid_json();
  std::string text;
  while (true) {
    text += in.take_while(needs_no_escape);
    if (in.take('"')) return text;
    if (!in.take('\\')) return invalid_json();
    if (in.take('u')) {
      TRY_STATUS(take_unicode_escape(in, text));
      continue;
    }
    const size_t place = escape_letters.find(in.peek());
    if (place == std::string_view::npos) return invalid_json();
    in.take_bytes(1);
    text += escaped_characters[place];
  }
}

struct KeyOrder {
  bool operator()(const std::string& left, const std::string& right) const {
    return left.size() != right.size() ? left.size() < right.size() : left < right;
  }
};

/// Reads JSON and writes its canonical text.
class JsonCanonicalizer {
 public:
  explicit JsonCanonicalizer(std::string_view text) : in_(text) {}

  SqlResult<std::string> run() {
    TRY_STATUS(copy_value(0));
    if (!in_.at_end()) return invalid_json();
    return std::move(out_);
  }

 private:
  /// Also skips the white space around the value.
  SqlStatus copy_value(size_t depth) {
    TRY_STATUS(charge_work(row_work));
    in_.take_while(is_json_space);
    const bool is_nested = in_.peek() == '[' || in_.peek() == '{';
    if (is_nested && depth == jsonb_depth_max)
      return sql_error(sqlstate::program_limit_exceeded, "JSON is nested deeper than {} levels", jsonb_depth_max);
    TRY_STATUS(in_.take('[') ? copy_array(depth) : in_.take('{') ? copy_object(depth) : copy_scalar());
    in_.take_while(is_json_space);
    return check_value_size(out_.size());
  }

  SqlStatus copy_scalar() {
    if (in_.peek() == '"') {
      TRY(const std::string text, take_json_string(in_));
      append_json_string(text, out_);
      return {};
    }
    if (!is_ascii_letter(in_.peek())) return copy_number();
    const std::string_view word = in_.take_letters();
    if (word != "true" && word != "false" && word != "null") return invalid_json();
    out_ += word;
    return {};
  }

  SqlStatus copy_number() {
    const std::string_view start = in_.rest();
    in_.take('-');
    if (!in_.take('0') && in_.take_digits().empty()) return invalid_json();
    if (in_.take('.') && in_.take_digits().empty()) return invalid_json();
    if (in_.take('e') || in_.take('E')) {
      in_.take_sign();
      if (in_.take_digits().empty()) return invalid_json();
    }
    TRY(const Numeric number, Numeric::parse(start.substr(0, start.size() - in_.rest().size())));
    const size_t before = out_.size();
    number.append_to(out_);
    return charge_work((out_.size() - before) * byte_work);  // 1e999 has a thousand digits
  }

  SqlStatus copy_array(size_t depth) {
    out_ += '[';
    in_.take_while(is_json_space);
    for (bool is_first = true; !in_.take(']'); is_first = false) {
      if (!is_first && !in_.take(',')) return invalid_json();
      if (!is_first) out_ += ", ";
      TRY_STATUS(copy_value(depth + 1));
    }
    out_ += ']';
    return {};
  }

  SqlStatus copy_object(size_t depth) {
    struct Extent {
      size_t offset, size;
    };
    // The values are written as they come, and then again in the order of their keys.
    const size_t start = out_.size();
    std::map<std::string, Extent, KeyOrder> members;
    in_.take_while(is_json_space);
    while (!in_.take('}')) {
      if (!members.empty() && !in_.take(',')) return invalid_json();
      in_.take_while(is_json_space);
      TRY(std::string key, take_json_string(in_));
      in_.take_while(is_json_space);
      if (!in_.take(':')) return invalid_json();
      const size_t before = out_.size();
      TRY_STATUS(copy_value(depth + 1));
      members[std::move(key)] = {.offset = before - start, .size = out_.size() - before};
    }
    const std::string values = out_.substr(start);
    out_.resize(start);
    out_ += '{';
    for (const auto& [key, extent] : members) {
      if (out_.size() > start + 1) out_ += ", ";
      append_json_string(key, out_);
      out_ += ": ";
      out_.append(values, extent.offset, extent.size);
    }
    out_ += '}';
    return {};
  }

  Scanner in_;
  std::string out_;
};

/// The bytes up to the first colon or comma that is in no string and no nested value.
size_t json_item_size(std::string_view text) {
  int depth = 0;
  bool is_in_string = false;
  for (size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') is_in_string = !is_in_string;
    if (is_in_string) continue;
    if (c == '[' || c == '{') ++depth;
    if (c == ']' || c == '}') --depth;
    if (depth == 0 && (c == ',' || c == ':')) return i;
  }
  return text.size();
}

}  // namespace

SqlResult<std::string> parse_jsonb(std::string_view text) {
  TRY_STATUS(check_text(text));
  return JsonCanonicalizer(text).run();
}

void append_json_string(std::string_view text, std::string& out) {
  Scanner in(text);
  out += '"';
  for (out += in.take_while(needs_no_escape); !in.at_end(); out += in.take_while(needs_no_escape)) {
    const std::string_view character = in.take_bytes(1);
    const size_t place = escaped_characters.find(character);
    out += '\\';
    if (place != std::string_view::npos)
      out += escape_letters[place];
    else
      out += "u00" + to_hex(character);
  }
  out += '"';
}

std::string json_string_of(std::string_view text) {
  std::string quoted;
  append_json_string(text, quoted);
  return quoted;
}

JsonKind json_kind_of(std::string_view json) {
  if (json.starts_with('{')) return JsonKind::object;
  if (json.starts_with('[')) return JsonKind::array;
  if (json.starts_with('"')) return JsonKind::string;
  if (json == "null") return JsonKind::null;
  return json == "true" || json == "false" ? JsonKind::boolean : JsonKind::number;
}

std::string json_string_value(std::string_view json) {
  Scanner in(json);
  return take_json_string(in).value_or("");
}

JsonItems::JsonItems(std::string_view json)
    : in_(json_kind_of(json) >= JsonKind::array ? json.substr(1, json.size() - 2) : ""),
      has_keys_(json.starts_with('{')) {}

std::optional<JsonItem> JsonItems::next() {
  constexpr size_t separator_bytes = 2;  // ": " and ", "
  if (in_.at_end()) return std::nullopt;
  JsonItem item;
  if (has_keys_) {
    item.key = in_.take_bytes(json_item_size(in_.rest()));
    in_.take_bytes(separator_bytes);
  }
  item.value = in_.take_bytes(json_item_size(in_.rest()));
  in_.take_bytes(separator_bytes);
  // Containment and paths read the same items many times.
  if (!count_work(value_work + item.key.size() + item.value.size())) return std::nullopt;
  return item;
}

}  // namespace asterism::streams
