// Lua's own libraries, without the functions that reach the system, and with replacements for those that show
// addresses, load bytecode, or can run long without passing a hook.
#include <algorithm>
#include <cmath>

#include "services/keys/script/libraries.h"
#include "services/keys/script/session.h"

namespace asterism::keys::script {

namespace {

int base_tostring(lua_State* lua) {
  luaL_checkany(lua, 1);
  push_description(lua, 1);
  return 1;
}

/// As in Redis 7.0, the error of redis.call is caught as its text, not as a table.
int base_pcall(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_pushboolean(lua, true);
  lua_insert(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0) == 0) return lua_gettop(lua);
  lua_pushboolean(lua, false);
  lua_replace(lua, 1);
  if (lua_istable(lua, 2)) {
    lua_getfield(lua, 2, "err");
    if (lua_isstring(lua, 3)) lua_replace(lua, 2);
  }
  lua_settop(lua, 2);
  return 2;
}

int return_compiled(lua_State* lua, BytesView source, const char* chunk_name) {
  if (compile_chunk(lua, source, chunk_name)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

int base_loadstring(lua_State* lua) {
  const BytesView source = check_bytes(lua, 1);
  return return_compiled(lua, source, luaL_optstring(lua, 2, source.data()));
}

/// Reads all pieces first: Lua 5.1.5's compiler uses freed memory if the reader makes the collector run.
int base_load(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  const char* chunk_name = luaL_optstring(lua, 2, "=(load)");
  luaL_Buffer source;
  luaL_buffinit(lua, &source);
  for (;;) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (!lua_isnil(lua, -1) && !lua_isstring(lua, -1)) raise_error(lua, "reader function must return a string");
    if (to_bytes(lua, -1).empty()) break;
    luaL_addvalue(&source);
  }
  lua_pop(lua, 1);
  luaL_pushresult(&source);
  return return_compiled(lua, to_bytes(lua, -1), chunk_name);
}

int base_unpack(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(lua, 2, 1);
  const int64_t last = luaL_optint(lua, 3, static_cast<lua_Integer>(lua_objlen(lua, 1)));
  const int64_t count = std::max<int64_t>(last - first + 1, 0);
  if (count > LUAI_MAXCSTACK || !lua_checkstack(lua, static_cast<int>(count)))
    raise_error(lua, "too many results to unpack");
  for (int64_t index = first; index <= last; ++index) lua_rawgeti(lua, 1, static_cast<int>(index));
  return static_cast<int>(count);
}

/// The collector cannot be tuned, because its work is paid for by allocations only at its usual pace.
int base_collectgarbage(lua_State* lua) {
  enum Option { collect, step, count };
  static constexpr const char* options[] = {"collect", "step",     "count",      "stop",
                                            "restart", "setpause", "setstepmul", nullptr};
  const int option = luaL_checkoption(lua, 1, "collect", options);
  if (option == collect || option == step) {
    charge(session().heap.used_bytes() / 4);
    lua_gc(lua, LUA_GCCOLLECT, 0);
  }
  if (option == step)
    lua_pushboolean(lua, true);
  else if (option == count)
    lua_pushnumber(lua, lua_gc(lua, LUA_GCCOUNT, 0) + lua_gc(lua, LUA_GCCOUNTB, 0) / 1024.0);
  else
    lua_pushnumber(lua, 0);
  return 1;
}

int read_missing_global(lua_State* lua) {
  if (!lua_isstring(lua, 2)) raise_error(lua, "Second argument to luaProtectedTableError must be a string or number");
  raise_error(lua, "Script attempted to access nonexistent global variable '%s'", lua_tostring(lua, 2));
}

/// Replaces a function of the table on top of the stack by one that can use call_wrapped.
void wrap_function(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, wrapper, 1);
  lua_setfield(lua, -2, name);
}

int call_wrapped(lua_State* lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

int base_setmetatable(lua_State* lua) {
  if (lua_istable(lua, 1) && session().heap.is_library(lua_topointer(lua, 1))) {
    lua_pushliteral(lua, "Attempt to modify a readonly table");
    return lua_error(lua);
  }
  return call_wrapped(lua);
}

int string_byte(lua_State* lua) {
  const int results = call_wrapped(lua);
  charge(static_cast<uint64_t>(results));
  return results;
}

/// For the functions that build their result a byte at a time, or by sprintf.
template <uint64_t instructions_per_argument>
int string_builder(lua_State* lua) {
  charge(instructions_per_argument * static_cast<uint64_t>(lua_gettop(lua)));
  const int results = call_wrapped(lua);
  charge(lua_objlen(lua, -1) / 2);
  return results;
}

int string_rep(lua_State* lua) {
  const BytesView piece = check_bytes(lua, 1);
  const size_t size = piece.size() * static_cast<size_t>(std::max(luaL_checkint(lua, 2), 0));
  if (size > memory_bytes_max) stop_at_memory_limit();
  Bytes& text = session().text;
  text.assign(piece.substr(0, size));
  text.reserve(size);
  while (text.size() < size) text.append(text, 0, size - text.size());
  push_bytes(lua, text);
  return 1;
}

/// The generator of POSIX's lrand48, which Redis uses too. The result is below 1.
double next_random() {
  uint64_t& state = session().random_state;
  state = (state * 0x5DEECE66D + 0xB) & ((uint64_t{1} << 48) - 1);
  return static_cast<double>((state >> 17) % INT32_MAX) / INT32_MAX;
}

int math_random(lua_State* lua) {
  const double fraction = next_random();
  const int arguments = lua_gettop(lua);
  if (arguments > 2) raise_error(lua, "wrong number of arguments");
  if (arguments == 0) {
    lua_pushnumber(lua, fraction);
    return 1;
  }
  const double least = arguments == 2 ? luaL_checkint(lua, 1) : 1;
  const double greatest = luaL_checkint(lua, arguments);
  luaL_argcheck(lua, least <= greatest, arguments, "interval is empty");
  lua_pushnumber(lua, std::floor(fraction * (greatest - least + 1)) + least);
  return 1;
}

int math_randomseed(lua_State* lua) {
  seed_random(static_cast<uint32_t>(luaL_checkinteger(lua, 1)));
  return 0;
}

/// Leaves the library's table on the stack.
void open_lua_library(lua_State* lua, lua_CFunction open) {
  lua_pushcfunction(lua, open);
  lua_call(lua, 0, 1);
}

/// The source of a chunk after one space. Lua takes a chunk for bytecode by its first byte.
struct SpacedSource {
  bool has_given_space = false;
  BytesView rest;
};

const char* read_spaced_source(lua_State*, void* context, size_t* size) {
  auto& source = *static_cast<SpacedSource*>(context);
  const BytesView piece = source.has_given_space ? std::exchange(source.rest, {}) : " ";
  source.has_given_space = true;
  *size = piece.size();
  return piece.data();
}

}  // namespace

bool compile_chunk(lua_State* lua, BytesView source, const char* chunk_name) {
  constexpr uint64_t instructions_per_byte = 8;
  charge(instructions_per_byte * source.size());
  session().source_bytes += source.size() + std::strlen(chunk_name);
  session().compiled_jumps = 0;
  SpacedSource spaced{.rest = source};
  return lua_load(lua, read_spaced_source, &spaced, chunk_name) == 0;
}

void push_description(lua_State* lua, int index) {
  if (luaL_callmeta(lua, index, "__tostring")) return;
  if (lua_isstring(lua, index)) {
    lua_pushvalue(lua, index);
    lua_tostring(lua, -1);
  } else if (lua_isnil(lua, index)) {
    lua_pushliteral(lua, "nil");
  } else if (lua_isboolean(lua, index)) {
    lua_pushstring(lua, lua_toboolean(lua, index) ? "true" : "false");
  } else if (lua_islightuserdata(lua, index)) {
    lua_pushliteral(lua, "userdata: (nil)");
  } else {
    const size_t offset = session().heap.offset_of(lua_topointer(lua, index));
    session().text = fmt::format("{}: {:#010x}", luaL_typename(lua, index), offset);
    push_bytes(lua, session().text);
  }
}

void seed_random(uint32_t seed) { session().random_state = uint64_t{seed} << 16 | 0x330E; }

void open_standard(lua_State* lua) {
  const int top = lua_gettop(lua);
  open_lua_library(lua, luaopen_base);
  // A finalizer, which only newproxy could set, would run without the hook that counts instructions.
  for (const char* name : {"dofile", "loadfile", "print", "newproxy"}) {
    lua_pushnil(lua);
    lua_setfield(lua, -2, name);
  }
  set_functions(lua, {{"tostring", base_tostring},
                      {"pcall", base_pcall},
                      {"loadstring", base_loadstring},
                      {"load", base_load},
                      {"unpack", base_unpack},
                      {"collectgarbage", base_collectgarbage}});
  wrap_function(lua, "setmetatable", base_setmetatable);

  open_lua_library(lua, luaopen_table);
  wrap_function(lua, "concat", string_builder<0>);

  open_lua_library(lua, luaopen_string);
  add_patterns(lua);
  set_functions(lua, {{"rep", string_rep}});
  wrap_function(lua, "byte", string_byte);
  wrap_function(lua, "format", string_builder<40>);
  for (const char* name : {"lower", "upper", "reverse", "dump"}) wrap_function(lua, name, string_builder<0>);

  open_lua_library(lua, luaopen_math);
  set_functions(lua, {{"random", math_random}, {"randomseed", math_randomseed}});

  lua_newtable(lua);
  set_functions(lua, {{"__index", read_missing_global}});
  lua_setmetatable(lua, LUA_GLOBALSINDEX);
  lua_settop(lua, top);
}

}  // namespace asterism::keys::script
