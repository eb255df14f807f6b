#include "services/applications/lua/primitives.h"

#include <cstring>

#include "services/applications/lua/key_order.h"
#include "services/applications/lua/places.h"
#include "services/applications/lua/values.h"

namespace asterism::applications::lua {

namespace {

/// Lua's own functions of `table` take some milliseconds for so many elements.
constexpr lua_Unsigned uninterrupted_elements_max = 1 << 21;

/// Calls the function of Lua's library that is the first upvalue in this frame, so its errors are as in Lua.
int call_original(lua_State* state) { return lua_tocfunction(state, lua_upvalueindex(1))(state); }

int raise_text(lua_State* state) {
  luaL_checkstring(state, 1);
  lua_settop(state, 1);
  return raise_at_user(state);
}

int push_serial(lua_State* state) {
  lua_pushinteger(state, static_cast<lua_Integer>(serial_of(state, 1)));
  return 1;
}

/// "main.lua:3: " of the line at which a function begins.
int push_definition(lua_State* state) {
  lua_Debug function;
  luaL_checktype(state, 1, LUA_TFUNCTION);
  lua_pushvalue(state, 1);
  lua_getinfo(state, ">S", &function);
  lua_pushfstring(state, "%s:%d: ", function.short_src, function.linedefined);
  return 1;
}

int push_metafield(lua_State* state) {
  if (luaL_getmetafield(state, 1, luaL_checkstring(state, 2)) == LUA_TNIL) lua_pushnil(state);
  return 1;
}

int replace_metatable(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  stop_watching(state);
  lua_settop(state, 2);
  lua_setmetatable(state, 1);
  return 1;
}

int get_visible_metatable(lua_State* state) {
  luaL_checkany(state, 1);
  if (!is_watched(state, 1) && !is_marked_as_map(state, 1)) return call_original(state);
  lua_pushnil(state);
  return 1;
}

/// Finalizers cannot be interrupted. Lua looks for one only here.
int set_metatable_without_finalizer(lua_State* state) {
  if (lua_istable(state, 2)) {
    lua_pushliteral(state, "__gc");
    if (lua_rawget(state, 2) != LUA_TNIL) luaL_error(state, "__gc is not supported");
    lua_pop(state, 1);
  }
  luaL_checktype(state, 1, LUA_TTABLE);
  stop_watching(state);
  return call_original(state);
}

int raw_set(lua_State* state) {
  if (lua_gettop(state) >= 3 && !lua_isnil(state, 3) && is_watched(state, 1)) {
    lua_pushvalue(state, 2);
    if (lua_rawget(state, 1) == LUA_TNIL) stop_watching(state);
    lua_pop(state, 1);
  }
  return call_original(state);
}

/// Whether access to the argument's elements calls a function of the user, who may wait or compute in it.
bool has_accessors(lua_State* state, int index) {
  if (!lua_istable(state, index) || is_watched(state, index)) return false;
  for (const char* event : {"__index", "__newindex", "__len"}) {
    const int type = luaL_getmetafield(state, index, event);
    if (type != LUA_TNIL) lua_pop(state, 1);
    if (type != LUA_TNIL && type != LUA_TTABLE) return true;
  }
  return false;
}

/// Calls Lua's own function if that ends soon, and otherwise the second upvalue, which can be interrupted.
int call_quickest(lua_State* state, lua_Unsigned elements, bool calls_user) {
  if (!calls_user && elements <= uninterrupted_elements_max) {
    note_work(state, elements);
    return call_original(state);
  }
  const lua_KFunction all_results = [](lua_State* returned, int, lua_KContext) { return lua_gettop(returned); };
  lua_pushvalue(state, lua_upvalueindex(2));
  lua_insert(state, 1);
  lua_callk(state, lua_gettop(state) - 1, LUA_MULTRET, 0, all_results);
  return lua_gettop(state);
}

int call_for_list(lua_State* state) {
  return call_quickest(state, lua_istable(state, 1) ? lua_rawlen(state, 1) : 0, has_accessors(state, 1));
}

/// The beginning of `Table` in Lua's lobject.h.
struct TableHead {
  struct Slot {
    lua_Number value;
    uint8_t type;
  };
  void* next;
  uint8_t type, marked, flags, hash_size_log;
  unsigned usable_slots;
  Slot* slots;  // of the keys from 1
};
static_assert(LUA_VERSION_NUM == 504 && sizeof(TableHead::Slot) == 16);

/// Lua shifts the elements one by one, which takes seconds to empty a queue of 20,000, and so exceeds `busy_ms`. Moving
/// slots within one table needs no barrier of the garbage collector.
int call_for_remove(lua_State* state) {
  if (!lua_istable(state, 1) || lua_isinteger(state, 2) == 0 || lua_getmetatable(state, 1) != 0) {
    // It drops a metatable that was pushed.
    lua_settop(state, std::min(lua_gettop(state), 2));
    return call_for_list(state);
  }
  const lua_Integer place = lua_tointeger(state, 2), size = static_cast<lua_Integer>(lua_rawlen(state, 1));
  const auto& table = *static_cast<const TableHead*>(lua_topointer(state, 1));
  if (place < 1 || place >= size || size > table.usable_slots) return call_for_list(state);
  lua_rawgeti(state, 1, place);
  std::memmove(table.slots + place - 1, table.slots + place, (size - place) * sizeof(TableHead::Slot));
  lua_pushnil(state);
  lua_rawseti(state, 1, size);
  note_work(state, size - place);
  return 1;
}

int call_for_move(lua_State* state) {
  const lua_Integer first = lua_tointeger(state, 2), last = lua_tointeger(state, 3);
  const lua_Unsigned elements = last < first ? 0 : static_cast<lua_Unsigned>(last) - static_cast<lua_Unsigned>(first);
  return call_quickest(state, elements, has_accessors(state, 1) || has_accessors(state, 5));
}

/// Joins a function of Lua's `table` and its equal in Lua. The third argument is their name.
int join_table_functions(lua_State* state) {
  const std::string_view name = luaL_checkstring(state, 3);
  const lua_CFunction joined = name == "move" ? call_for_move : name == "remove" ? call_for_remove : call_for_list;
  lua_settop(state, 2);
  lua_pushcclosure(state, joined, 2);
  return 1;
}

}  // namespace

void open_primitives(lua_State* state) {
  constexpr luaL_Reg primitives[] = {{"keys", sorted_keys},
                                     {"raise", raise_text},
                                     {"serial", push_serial},
                                     {"definition", push_definition},
                                     {"metafield", push_metafield},
                                     {"set_metatable", replace_metatable},
                                     {"quickest", join_table_functions},
                                     {nullptr, nullptr}};
  luaL_setfuncs(state, primitives, 0);
  constexpr luaL_Reg wrappers[] = {
      {"getmetatable", get_visible_metatable}, {"setmetatable", set_metatable_without_finalizer}, {"rawset", raw_set}};
  for (const luaL_Reg& wrapper : wrappers) {
    lua_getglobal(state, wrapper.name);
    lua_pushcclosure(state, wrapper.func, 1);
    lua_setglobal(state, wrapper.name);
  }
  open_key_order(state);
  lua_register(state, "next", next_in_order);
}

}  // namespace asterism::applications::lua
