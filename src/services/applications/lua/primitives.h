// The functions in C that the library in Lua needs, and that know nothing of processes.
#pragma once

#include <lua.hpp>

namespace asterism::applications::lua {

/// Adds them to the table `sys` at the top of the stack, and replaces `next`, `rawset`, `getmetatable` and
/// `setmetatable`. Raises.
void open_primitives(lua_State* state);

}  // namespace asterism::applications::lua
