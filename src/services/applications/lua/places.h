// The places of errors in the user's code. Frames of the library are left out.
#pragma once

#include <lua.hpp>
#include <string>

namespace asterism::applications::lua {

/// "main.lua:3: " of the innermost frame of the user's code; empty if there is none. Allocates nothing in Lua.
std::string place_in(lua_State* thread);
/// A line for each of the innermost frames of the user's code, each after a line feed. Allocates nothing in Lua.
std::string traceback_of(lua_State* thread);
/// Raises the message at the top of the stack, with the place in the user's code in front of it.
int raise_at_user(lua_State* state);
/// If the error at the top of the stack begins with a place in the library, replaces that by the place of `thread` in
/// the user's code. Raises.
void relocate_error(lua_State* state, lua_State* thread);

}  // namespace asterism::applications::lua
