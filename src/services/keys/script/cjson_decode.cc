// cjson.decode. It takes what Redis's cjson takes, which is more than JSON: any byte in a string, and the numbers of
// strtod. Errors name tokens as cjson does.
#include <algorithm>
#include <cstdlib>
#include <optional>

#include "engine/base/ascii.h"
#include "engine/base/parse_as.h"
#include "engine/base/utf8.h"
#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

class JsonDecoder {
 public:
  /// A zero byte must follow the text.
  JsonDecoder(lua_State* lua, BytesView text) : lua_(lua), text_(text) {}

  void push_document() {
    push_value(next_token(), 0);
    expect(next_token(), Kind::end, "the end");
  }

 private:
  enum class Kind { object, object_end, array, array_end, string, number, boolean, null, colon, comma, end, invalid };

  /// The bytes of a string are in the session's text until the next token is read.
  struct Token {
    Kind kind;
    const char* name;  // for an error message
    size_t start;
    double number = 0;  // 1 or 0 for a boolean
  };

  char peek() const { return at_ < text_.size() ? text_[at_] : '\0'; }
  Token invalid(const char* reason) const { return {.kind = Kind::invalid, .name = reason, .start = at_}; }

  bool take(BytesView word) {
    const bool is_next = text_.substr(at_).starts_with(word);
    if (is_next) at_ += word.size();
    return is_next;
  }

  void expect(const Token& token, Kind kind, const char* expected) const {
    if (token.kind != kind) refuse(token, expected);
  }

  [[noreturn]] void refuse(const Token& token, const char* expected) const {
    raise_error(lua_, "Expected %s but found %s at character %d", expected, token.name,
                static_cast<int>(token.start + 1));
  }

  Token next_token() {
    charge(2);
    while (peek() == ' ' || peek() == '\t' || peek() == '\n' || peek() == '\r') ++at_;
    const size_t start = at_;
    if (peek() == '\0') return {Kind::end, "T_END", start};
    if (take("\"")) return string_token(start);
    if (take(":")) return {Kind::colon, "T_COLON", start};
    if (take(",")) return {Kind::comma, "T_COMMA", start};
    if (take("{")) return {Kind::object, "T_OBJ_BEGIN", start};
    if (take("}")) return {Kind::object_end, "T_OBJ_END", start};
    if (take("[")) return {Kind::array, "T_ARR_BEGIN", start};
    if (take("]")) return {Kind::array_end, "T_ARR_END", start};
    if (take("true")) return {Kind::boolean, "T_BOOLEAN", start, 1};
    if (take("false")) return {Kind::boolean, "T_BOOLEAN", start, 0};
    if (take("null")) return {Kind::null, "T_NULL", start};
    return number_token();
  }

  /// A plus sign, a leading zero, hexadecimal digits, infinity or NaN.
  bool is_at_number_beyond_json() const {
    BytesView rest = text_.substr(at_);
    if (rest.starts_with('+')) return true;
    if (rest.starts_with('-')) rest.remove_prefix(1);
    const auto begins_with = [&](BytesView word) {
      return std::ranges::equal(rest.substr(0, word.size()), word, {}, to_lower);
    };
    const bool has_leading_zero = rest.size() > 1 && rest[0] == '0' && is_digit(rest[1]);
    return has_leading_zero || begins_with("0x") || begins_with("inf") || begins_with("nan");
  }

  Token number_token() {
    constexpr uint64_t number_instructions = 20;
    charge(number_instructions);
    const bool begins_as_json = peek() == '-' || is_digit(peek());
    const bool is_beyond_json = is_at_number_beyond_json();
    const bool is_lenient = session().json.decodes_invalid_numbers == JsonSettings::on;
    if (!begins_as_json && !(is_beyond_json && is_lenient)) return invalid("invalid token");
    if (is_beyond_json && !is_lenient) return invalid("invalid number");
    const size_t start = at_;
    char* end = nullptr;
    const double number = std::strtod(text_.data() + start, &end);
    at_ = static_cast<size_t>(end - text_.data());
    if (at_ == start) return invalid("invalid number");
    return {Kind::number, "T_NUMBER", start, number};
  }

  Token string_token(size_t start) {
    constexpr BytesView names = "\"\\/bfnrt";
    constexpr BytesView letters = "\"\\/\b\f\n\r\t";
    Bytes& string = session().text;
    string.clear();
    for (;;) {
      const size_t plain = at_;
      while (peek() != '"' && peek() != '\\' && peek() != '\0') ++at_;
      string.append(text_.substr(plain, at_ - plain));
      if (take("\"")) return {Kind::string, "T_STRING", start};
      if (peek() == '\0') return invalid("unexpected end of string");
      const char escaped = text_.data()[at_ + 1];
      if (escaped == 'u') {
        if (!take_unicode_escape(string)) return invalid("invalid unicode escape code");
        continue;
      }
      if (!names.contains(escaped)) return invalid("invalid escape code");
      string.push_back(letters[names.find(escaped)]);
      at_ += 2;
    }
  }

  static constexpr size_t unit_bytes = 6;

  /// The UTF-16 unit of an escape \uXXXX.
  std::optional<uint32_t> unit_at(size_t at) const {
    const BytesView escape = text_.substr(at, unit_bytes);
    if (escape.size() < unit_bytes || !escape.starts_with("\\u")) return std::nullopt;
    return parse_as<uint32_t>(escape.substr(2), 16);
  }

  bool take_unicode_escape(Bytes& string) {
    const std::optional<uint32_t> first = unit_at(at_);
    if (!first || is_low_surrogate(*first)) return false;
    uint32_t code_point = *first;
    if (is_high_surrogate(*first)) {
      const std::optional<uint32_t> second = unit_at(at_ + unit_bytes);
      if (!second || !is_low_surrogate(*second)) return false;
      code_point = from_surrogates(*first, *second);
      at_ += unit_bytes;
    }
    at_ += unit_bytes;
    append_code_point(string, code_point);
    return true;
  }

  void push_value(const Token& token, int depth) {
    switch (token.kind) {
      case Kind::string:
        return push_bytes(lua_, session().text);
      case Kind::number:
        return lua_pushnumber(lua_, token.number);
      case Kind::boolean:
        return lua_pushboolean(lua_, token.number != 0);
      case Kind::null:
        return lua_pushlightuserdata(lua_, nullptr);
      case Kind::object:
        return push_object(depth + 1);
      case Kind::array:
        return push_array(depth + 1);
      default:
        refuse(token, "value");
    }
  }

  void push_table(int depth) const {
    if (depth > std::min(session().json.decode_depth_max, codec_depth_max) || !lua_checkstack(lua_, 4))
      raise_error(lua_, "Found too many nested data structures (%d) at character %d", depth, static_cast<int>(at_));
    lua_newtable(lua_);
  }

  void push_object(int depth) {
    push_table(depth);
    Token token = next_token();
    if (token.kind == Kind::object_end) return;
    for (;; token = next_token()) {
      expect(token, Kind::string, "object key string");
      push_bytes(lua_, session().text);
      expect(next_token(), Kind::colon, "colon");
      push_value(next_token(), depth);
      lua_rawset(lua_, -3);
      token = next_token();
      if (token.kind == Kind::object_end) return;
      expect(token, Kind::comma, "comma or object end");
    }
  }

  void push_array(int depth) {
    push_table(depth);
    Token token = next_token();
    if (token.kind == Kind::array_end) return;
    for (int index = 1;; token = next_token()) {
      push_value(token, depth);
      lua_rawseti(lua_, -2, index++);
      token = next_token();
      if (token.kind == Kind::array_end) return;
      expect(token, Kind::comma, "comma or array end");
    }
  }

  lua_State* lua_;
  BytesView text_;
  size_t at_ = 0;
};

}  // namespace

int cjson_decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  const BytesView text = check_bytes(lua, 1);
  if (text.size() >= 2 && (text[0] == '\0' || text[1] == '\0'))
    raise_error(lua, "JSON parser does not support UTF-16 or UTF-32");
  charge(text.size() / 2);
  JsonDecoder(lua, text).push_document();
  return 1;
}

}  // namespace asterism::keys::script
