// Traverses tables in the order of their keys: numbers, strings, booleans, terms, then objects by their age. Lua's own
// order depends on the seed of its hashes. All functions raise.
//
// `next` keeps the keys of a large table in caches that the garbage collector may drop: sorted for a traversal, and as
// a heap for the least key. If the table has no metatable of the user's it gets a hidden one, which sees each new key.
#pragma once

#include <lua.hpp>

namespace asterism::applications::lua {

void open_key_order(lua_State* state);
/// For Lua: `next`, and an array of a table's keys.
int next_in_order(lua_State* state);
int sorted_keys(lua_State* state);
/// Whether the table has the hidden metatable.
bool is_watched(lua_State* state, int index);
/// Removes that metatable from the first argument. Call it before a change that metatables do not see.
void stop_watching(lua_State* state);
/// After work that grows with a table's size, lets the hook look at the clock.
void note_work(lua_State* state, lua_Unsigned elements);

}  // namespace asterism::applications::lua
