// cjson.encode. Its functions append the value on top of the stack to the session's text, and leave it there.
#include <algorithm>
#include <charconv>
#include <cmath>
#include <optional>

#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

void encode_json(lua_State* lua, int depth);

[[noreturn]] void refuse_to_encode(lua_State* lua, int index, const char* reason) {
  raise_error(lua, "Cannot serialise %s: %s", luaL_typename(lua, index), reason);
}

bool needs_json_escape(char letter) {
  return static_cast<uint8_t>(letter) < 0x20 || letter == '"' || letter == '\\' || letter == '/' || letter == 0x7f;
}

void encode_json_escape(char letter) {
  constexpr BytesView letters = "\"\\/\b\f\n\r\t";
  constexpr BytesView names = "\"\\/bfnrt";
  constexpr BytesView digits = "0123456789abcdef";
  const size_t named = letters.find(letter);
  if (named != BytesView::npos) {
    const char escape[] = {'\\', names[named]};
    return append_text({escape, sizeof escape});
  }
  const char escape[] = {'\\', 'u', '0', '0', digits[letter >> 4], digits[letter & 15]};
  append_text({escape, sizeof escape});
}

void encode_json_string(BytesView text) {
  charge(text.size() / 4);
  append_text("\"");
  for (;;) {
    const auto plain = static_cast<size_t>(std::ranges::find_if(text, needs_json_escape) - text.begin());
    append_text(text.substr(0, plain));
    if (plain == text.size()) break;
    encode_json_escape(text[plain]);
    text.remove_prefix(plain + 1);
  }
  append_text("\"");
}

void encode_json_number(lua_State* lua, int index) {
  constexpr uint64_t number_instructions = 20;
  charge(number_instructions);
  const JsonSettings& settings = session().json;
  const double number = lua_tonumber(lua, index);
  if (!std::isfinite(number)) {
    if (settings.encodes_invalid_numbers == JsonSettings::off) refuse_to_encode(lua, index, "must not be NaN or Inf");
    if (settings.encodes_invalid_numbers == JsonSettings::as_null) return append_text("null");
    if (std::isnan(number)) return append_text("nan");
  }
  char text[32];
  const char* end = std::to_chars(text, std::end(text), number, std::chars_format::general, settings.precision).ptr;
  append_text(BytesView(text, end));
}

/// The greatest key, if the table is not empty and is written as an array.
std::optional<int> json_array_size(lua_State* lua) {
  double greatest = 0;
  double count = 0;
  for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
    const double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    if (key < 1 || key > INT32_MAX || std::floor(key) != key) {
      lua_pop(lua, 2);
      return std::nullopt;
    }
    greatest = std::max(greatest, key);
    ++count;
  }
  const JsonSettings& settings = session().json;
  const bool is_sparse =
      settings.sparse_ratio > 0 && greatest > count * settings.sparse_ratio && greatest > settings.sparse_safe_size;
  if (is_sparse && !settings.converts_sparse_arrays) refuse_to_encode(lua, -1, "excessively sparse array");
  if (is_sparse || count == 0) return std::nullopt;
  return static_cast<int>(greatest);
}

void encode_json_array(lua_State* lua, int size, int depth) {
  append_text("[");
  for (int written = 0; written < size; ++written) {
    if (written > 0) append_text(",");
    lua_rawgeti(lua, -1, written + 1);
    encode_json(lua, depth);
    lua_pop(lua, 1);
  }
  append_text("]");
}

void encode_json_object(lua_State* lua, int depth) {
  append_text("{");
  bool is_first = true;
  for (lua_pushnil(lua); lua_next(lua, -2); lua_pop(lua, 1)) {
    if (!is_first) append_text(",");
    is_first = false;
    if (lua_type(lua, -2) == LUA_TSTRING) {
      encode_json_string(to_bytes(lua, -2));
    } else if (lua_type(lua, -2) == LUA_TNUMBER) {
      append_text("\"");
      encode_json_number(lua, -2);
      append_text("\"");
    } else {
      refuse_to_encode(lua, -2, "table key must be a number or string");
    }
    append_text(":");
    encode_json(lua, depth);
  }
  append_text("}");
}

void encode_json_table(lua_State* lua, int depth) {
  if (depth > std::min(session().json.encode_depth_max, codec_depth_max) || !lua_checkstack(lua, 4))
    raise_error(lua, "Cannot serialise, excessive nesting (%d)", depth);
  if (const std::optional<int> size = json_array_size(lua)) return encode_json_array(lua, *size, depth);
  encode_json_object(lua, depth);
}

void encode_json(lua_State* lua, int depth) {
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      return encode_json_string(to_bytes(lua, -1));
    case LUA_TNUMBER:
      return encode_json_number(lua, -1);
    case LUA_TBOOLEAN:
      return append_text(lua_toboolean(lua, -1) ? "true" : "false");
    case LUA_TTABLE:
      return encode_json_table(lua, depth + 1);
    case LUA_TNIL:
    case LUA_TLIGHTUSERDATA:
      return append_text("null");
    default:
      refuse_to_encode(lua, -1, "type not supported");
  }
}

}  // namespace

int cjson_encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  session().text.clear();
  encode_json(lua, 0);
  push_bytes(lua, session().text);
  return 1;
}

}  // namespace asterism::keys::script
