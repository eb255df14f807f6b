// Lua 5.1's API under the names that rename_lua.cmake gives it. Lua raises errors by longjmp, and a limit ends a run in
// the same way: a function that calls Lua must have no local or temporary with a destructor.
#pragma once

#include "services/keys/lua51_names.h"

extern "C" {
#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>
#include <lua5.1/lualib.h>
}

#include <initializer_list>
#include <utility>

#include "engine/base/bytes.h"

namespace asterism::keys::script {

/// Raises a Lua error that begins with the script's line. The format knows %s, %d and %c.
template <class... Arguments>
[[noreturn]] void raise_error(lua_State* lua, const char* format, Arguments... arguments) {
  luaL_error(lua, format, arguments...);
  std::unreachable();
}

/// The string at `index`, valid while it is on the stack. A number becomes a string in place; other types are empty.
inline BytesView to_bytes(lua_State* lua, int index) {
  size_t size = 0;
  const char* data = lua_tolstring(lua, index, &size);
  return {data, size};
}

/// Like to_bytes, but raises for other types. A zero byte follows the view.
inline BytesView check_bytes(lua_State* lua, int argument) {
  size_t size = 0;
  const char* data = luaL_checklstring(lua, argument, &size);
  return {data, size};
}

inline void push_bytes(lua_State* lua, BytesView bytes) { lua_pushlstring(lua, bytes.data(), bytes.size()); }

/// Redis and Lua treat error texts, formats and patterns as strings of C.
inline BytesView before_zero(BytesView text) { return text.substr(0, text.find('\0')); }

/// Cuts the fraction off. NaN and numbers out of range give the least integer, as they do in Redis on x86-64.
inline int64_t to_int64(double number) {
  const bool fits = number >= -0x1p63 && number < 0x1p63;
  return fits ? static_cast<int64_t>(number) : INT64_MIN;
}

/// Sets fields of the table on top of the stack.
inline void set_functions(lua_State* lua, std::initializer_list<luaL_Reg> functions) {
  for (const luaL_Reg& function : functions) {
    lua_pushcfunction(lua, function.func);
    lua_setfield(lua, -2, function.name);
  }
}

}  // namespace asterism::keys::script
