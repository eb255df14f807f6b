#include "services/keys/script/conversions.h"

#include <algorithm>
#include <cstdlib>

#include "engine/base/ascii.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

/// The stack that one level of nested tables needs.
constexpr int slots_per_level = 6;

/// Replaces the value on top of the stack by {name = value}.
void wrap_in_table(lua_State* lua, const char* name) {
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, name);
}

void push_array_reply(lua_State* lua, std::span<const resp::Value> elements) {
  lua_createtable(lua, static_cast<int>(elements.size()), 0);
  int index = 0;
  for (const resp::Value& element : elements) {
    push_reply(lua, element);
    lua_rawseti(lua, -2, ++index);
  }
}

void push_map_reply(lua_State* lua, std::span<const resp::Value> elements) {
  lua_newtable(lua);
  for (size_t key = 0; key + 1 < elements.size(); key += 2) {
    push_reply(lua, elements[key]);
    push_reply(lua, elements[key + 1]);
    lua_rawset(lua, -3);
  }
  wrap_in_table(lua, "map");
}

void push_set_reply(lua_State* lua, std::span<const resp::Value> elements) {
  lua_newtable(lua);
  for (const resp::Value& element : elements) {
    push_reply(lua, element);
    lua_pushboolean(lua, true);
    lua_rawset(lua, -3);
  }
  wrap_in_table(lua, "set");
}

/// `text` begins with its format, as in "txt:".
void push_verbatim_reply(lua_State* lua, BytesView text) {
  push_bytes(lua, text.substr(std::min<size_t>(4, text.size())));
  wrap_in_table(lua, "string");
  push_bytes(lua, text.substr(0, 3));
  lua_setfield(lua, -2, "format");
  wrap_in_table(lua, "verbatim_string");
}

/// Each method describes the value on top of the stack. Those for tables may leave more values above it.
class ResultWriter {
 public:
  ResultWriter(lua_State* lua, resp::Reply& reply) : lua_(lua), reply_(reply), start_(reply.buffer().size()) {}

  /// Pops the value.
  void write(int depth) {
    const int index = lua_gettop(lua_);
    const size_t before = reply_.buffer().size();
    const int type = lua_type(lua_, index);
    if (type == LUA_TTABLE)
      write_table(depth);
    else
      write_scalar(type);
    lua_settop(lua_, index - 1);
    // A table can occur many times in a result, so the reply can be far larger than the heap.
    charge(value_instructions);
    if (type != LUA_TTABLE) charge_bytes(reply_.buffer().size() - before);
    if (reply_.buffer().size() - start_ > memory_bytes_max) stop_at_memory_limit();
  }

 private:
  static constexpr uint64_t value_instructions = 8;

  void write_scalar(int type) {
    if (type == LUA_TSTRING) return reply_.bulk(to_bytes(lua_, -1));
    if (type == LUA_TNUMBER) return reply_.integer(to_int64(lua_tonumber(lua_, -1)));
    if (type != LUA_TBOOLEAN) return reply_.null();
    const bool value = lua_toboolean(lua_, -1);
    if (session().protocol == resp::Protocol::resp3) return reply_.boolean(value);
    return value ? reply_.integer(1) : reply_.null();
  }

  void write_table(int depth) {
    if (depth == result_depth_max || !lua_checkstack(lua_, slots_per_level))
      return reply_.error("ERR reached lua stack limit");
    if (push_field_of_type(lua_, "err", LUA_TSTRING)) return reply_.error(before_zero(charged_text()));
    if (push_field_of_type(lua_, "ok", LUA_TSTRING)) return reply_.status(before_zero(charged_text()));
    if (push_field_of_type(lua_, "double", LUA_TNUMBER)) return reply_.real(lua_tonumber(lua_, -1));
    if (push_field_of_type(lua_, "big_number", LUA_TSTRING)) return write_big_number();
    if (write_verbatim()) return;
    if (push_field_of_type(lua_, "map", LUA_TTABLE)) return write_map(depth);
    if (push_field_of_type(lua_, "set", LUA_TTABLE)) return write_set(depth);
    write_array(depth);
  }

  BytesView charged_text() {
    const BytesView text = to_bytes(lua_, -1);
    charge(text.size());
    return text;
  }

  void write_big_number() {
    Bytes& digits = session().text;
    digits.assign(charged_text());
    std::ranges::replace_if(digits, [](char letter) { return letter == '\r' || letter == '\n'; }, ' ');
    reply_.big_number(digits);
  }

  /// False, with the stack as it was, if the table is no verbatim string.
  bool write_verbatim() {
    const int table = lua_gettop(lua_);
    if (push_field_of_type(lua_, "verbatim_string", LUA_TTABLE) && push_field_of_type(lua_, "format", LUA_TSTRING)) {
      Bytes& format = session().text;
      format.assign(before_zero(to_bytes(lua_, -1).substr(0, 3)));
      // The reply pads a format by characters, and RESP needs three bytes.
      std::ranges::replace_if(format, [](char letter) { return static_cast<uint8_t>(letter) >= 0x80; }, '?');
      lua_pop(lua_, 1);
      if (push_field_of_type(lua_, "string", LUA_TSTRING)) {
        reply_.verbatim(charged_text(), format);
        return true;
      }
    }
    lua_settop(lua_, table);
    return false;
  }

  uint64_t count_keys() {
    uint64_t count = 0;
    for (lua_pushnil(lua_); lua_next(lua_, -2); lua_pop(lua_, 1)) ++count;
    return count;
  }

  void write_map(int depth) {
    reply_.map(count_keys());
    for (lua_pushnil(lua_); lua_next(lua_, -2);) {
      lua_pushvalue(lua_, -2);
      write(depth + 1);
      write(depth + 1);
    }
  }

  void write_set(int depth) {
    reply_.set(count_keys());
    for (lua_pushnil(lua_); lua_next(lua_, -2); lua_pop(lua_, 1)) {
      lua_pushvalue(lua_, -2);
      write(depth + 1);
    }
  }

  /// An array ends at its first nil.
  void write_array(int depth) {
    int size = 0;
    for (lua_rawgeti(lua_, -1, 1); !lua_isnil(lua_, -1); lua_rawgeti(lua_, -1, size + 1)) {
      lua_pop(lua_, 1);
      ++size;
    }
    lua_pop(lua_, 1);
    reply_.array(static_cast<uint64_t>(size));
    for (int index = 1; index <= size; ++index) {
      lua_rawgeti(lua_, -1, index);
      write(depth + 1);
    }
  }

  lua_State* lua_;
  resp::Reply& reply_;
  size_t start_;
};

}  // namespace

void push_reply(lua_State* lua, const resp::Value& reply) {
  using enum resp::Value::Type;
  luaL_checkstack(lua, slots_per_level, "reply of redis.call");
  switch (reply.type) {
    case bulk:
      return push_bytes(lua, reply.text);
    case integer:
      return lua_pushnumber(lua, static_cast<double>(reply.number));
    case boolean:
      return lua_pushboolean(lua, reply.number != 0);
    case null:
      return session().protocol == resp::Protocol::resp3 ? lua_pushnil(lua) : lua_pushboolean(lua, false);
    case status:
      push_bytes(lua, reply.text);
      return wrap_in_table(lua, "ok");
    case error:
      push_error_table(lua, reply.text);
      lua_pushboolean(lua, true);
      return lua_setfield(lua, -2, "ignore_error_stats_update");
    case real:
      lua_pushnumber(lua, std::strtod(reply.text.c_str(), nullptr));
      return wrap_in_table(lua, "double");
    case big_number:
      push_bytes(lua, reply.text);
      return wrap_in_table(lua, "big_number");
    case verbatim:
      return push_verbatim_reply(lua, reply.text);
    case map:
      return push_map_reply(lua, reply.elements);
    case set:
      return push_set_reply(lua, reply.elements);
    case array:
    case push:
      return push_array_reply(lua, reply.elements);
  }
}

void push_error_table(lua_State* lua, BytesView text) {
  charge(text.size());
  const size_t space = text.find(' ');
  const bool has_code = space != BytesView::npos;
  const BytesView message = trim(has_code ? text.substr(space + 1) : text, "\r\n");
  push_bytes(lua, has_code ? text.substr(0, space + 1) : "ERR ");
  push_bytes(lua, message);
  lua_concat(lua, 2);
  wrap_in_table(lua, "err");
}

bool push_field_of_type(lua_State* lua, const char* name, int type) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  if (lua_type(lua, -1) == type) return true;
  lua_pop(lua, 1);
  return false;
}

void write_result(lua_State* lua, resp::Reply& reply) {
  // The collector would remove entries of a weak table between counting and writing them.
  lua_gc(lua, LUA_GCSTOP, 0);
  ResultWriter(lua, reply).write(0);
}

}  // namespace asterism::keys::script
