// Hooks (rename_lua.cmake) that charge for calls, errors and jumps, where one step of Lua can take long.
#include <algorithm>

#include "services/keys/script/lua_layout.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script::layout {

namespace {

/// One instruction passes any number of values with `...`.
void charge_values_from(lua_State* lua, const Slot* first) {
  constexpr ptrdiff_t values_per_instruction = 2;
  charge(static_cast<uint64_t>(std::max<ptrdiff_t>(thread_of(lua).top - first, 0) / values_per_instruction));
}

}  // namespace

extern "C" int lua51_hook_luaD_precall(lua_State* lua, Slot* function, int results) {
  charge_values_from(lua, function);
  return luaD_precall(lua, function, results);
}

extern "C" int lua51_hook_luaD_poscall(lua_State* lua, Slot* first_result) {
  charge_values_from(lua, first_result);
  return luaD_poscall(lua, first_result);
}

/// To name the variable in an error message, Lua has read the function's code from its start.
extern "C" void lua51_hook_luaD_throw(lua_State* lua, int code) {
  constexpr uint64_t error_instructions = 50;
  charge(error_instructions + session().source_bytes / 4);
  luaD_throw(lua, code);
}

extern "C" int lua51_hook_lua_getstack(lua_State* lua, int level, lua_Debug* frame) {
  charge(static_cast<uint64_t>(std::clamp(level, 0, LUAI_MAXCALLS)));
  return lua_getstack(lua, level, frame);
}

/// The compiler walks the list of earlier jumps for each `else` and `break`.
extern "C" void lua51_hook_luaK_concat(void* function, int* jumps, int more_jumps) {
  ++session().compiled_jumps;
  charge(session().compiled_jumps / 2);
  luaK_concat(function, jumps, more_jumps);
}

}  // namespace asterism::keys::script::layout
