#include "application/lua/values.h"

#include <cmath>

#include "application/erlang/external.h"

namespace asterism::application::lua {

namespace {

/// Their addresses are keys of Lua's registry.
struct RegistryKeys {
  char tuple = 0, map = 0, term = 0, interned = 0;
};
constexpr RegistryKeys registry_keys;
constexpr int slots_of_a_level = 6;

BytesView string_at(lua_State* state, int index) {
  size_t size = 0;
  const char* text = lua_tolstring(state, index, &size);
  return {text, size};
}

BytesView userdata_at(lua_State* state, int index) {
  return {static_cast<const char*>(lua_touserdata(state, index)), lua_rawlen(state, index)};
}

/// Uses only calls of Lua that allocate nothing, and so cannot raise.
class TermTaker {
 public:
  TermTaker(lua_State* state, const std::function<bool()>& may_go_on) : state_(state), may_go_on_(may_go_on) {}

  Result<Term> take(int index, size_t depth) {
    const bool table = lua_type(state_, index) == LUA_TTABLE;
    TRY(Term term, table ? take_table(lua_absindex(state_, index), depth) : take_plain(index));
    weight_ += table ? Term::own_weight + Term::content_weight : term.weight();
    if (weight_ > message_limits.weight) return fail(ErrorCode::too_large, "a value takes more than 8 MiB");
    return term;
  }

 private:
  Result<Term> take_plain(int index) {
    switch (const int type = lua_type(state_, index)) {
      case LUA_TNIL:
        return Term::nil();
      case LUA_TBOOLEAN:
        return Term::boolean(lua_toboolean(state_, index) != 0);
      case LUA_TSTRING:
        return Term::binary(Bytes(string_at(state_, index)));
      case LUA_TUSERDATA:
        return decode_term(userdata_at(state_, index));
      case LUA_TNUMBER:
        if (lua_isinteger(state_, index) != 0) return Term::integer(lua_tointeger(state_, index));
        if (std::isfinite(lua_tonumber(state_, index))) return Term::real(lua_tonumber(state_, index));
        return fail(ErrorCode::invalid_argument, "infinity and NaN cannot be sent or saved");
      default:
        return fail(ErrorCode::invalid_argument, "a {} cannot be sent or saved", lua_typename(state_, type));
    }
  }

  bool has_metatable(int index, const char& key) {
    if (lua_getmetatable(state_, index) == 0) return false;
    lua_rawgetp(state_, LUA_REGISTRYINDEX, &key);
    const bool same = lua_rawequal(state_, -1, -2) != 0;
    lua_pop(state_, 2);
    return same;
  }

  bool is_sequence(int index) {
    lua_Integer count = 0, highest = 0;
    for (lua_pushnil(state_); lua_next(state_, index) != 0; lua_pop(state_, 1), ++count) {
      if (lua_isinteger(state_, -2) == 0 || lua_tointeger(state_, -2) < 1) {
        lua_pop(state_, 2);
        return false;
      }
      highest = std::max(highest, lua_tointeger(state_, -2));
    }
    return count == highest;
  }

  Result<Term> take_table(int index, size_t depth) {
    if (depth >= message_limits.depth || lua_checkstack(state_, slots_of_a_level) == 0)
      return fail(ErrorCode::too_large, "tables are nested deeper than {}, or contain themselves",
                  message_limits.depth);
    if (!may_go_on_()) return fail(ErrorCode::too_large, "a value takes too long to copy");
    const bool tuple = has_metatable(index, registry_keys.tuple);
    if (tuple || (!has_metatable(index, registry_keys.map) && is_sequence(index))) {
      std::vector<Term> items;
      for (const size_t size = lua_rawlen(state_, index); items.size() < size; lua_pop(state_, 1)) {
        lua_rawgeti(state_, index, std::ssize(items) + 1);
        TRY(items.emplace_back(), take(-1, depth + 1));
      }
      return tuple ? Term::tuple(std::move(items)) : Term::list(std::move(items));
    }
    std::vector<std::pair<Term, Term>> entries;
    for (lua_pushnil(state_); lua_next(state_, index) != 0; lua_pop(state_, 1)) {
      TRY(Term key, take(-2, depth + 1));
      TRY(Term value, take(-1, depth + 1));
      entries.emplace_back(std::move(key), std::move(value));
    }
    return Term::map(std::move(entries));
  }

  lua_State* state_;
  const std::function<bool()>& may_go_on_;
  size_t weight_ = 0;
};

void push_string(lua_State* state, BytesView text) {
  if (text.size() > string_bytes_max) luaL_error(state, "a string has more than 2 MiB");
  lua_pushlstring(state, text.data(), text.size());
}

void push_interned(lua_State* state, BytesView encoded) {
  lua_rawgetp(state, LUA_REGISTRYINDEX, &registry_keys.interned);
  push_string(state, encoded);
  lua_pushvalue(state, -1);
  if (lua_rawget(state, -3) == LUA_TNIL) {
    lua_pop(state, 1);
    std::memcpy(lua_newuserdatauv(state, encoded.size(), 0), encoded.data(), encoded.size());
    lua_rawgetp(state, LUA_REGISTRYINDEX, &registry_keys.term);
    lua_setmetatable(state, -2);
    lua_pushvalue(state, -2);
    lua_pushvalue(state, -2);
    lua_rawset(state, -5);
  }
  lua_replace(state, -3);
  lua_pop(state, 1);
}

void push_table(lua_State* state, const Term& term, Bytes& scratch) {
  const bool map = term.is(Term::Kind::map);
  const int size = static_cast<int>(term.items().size());
  lua_createtable(state, map ? 0 : size, map ? size / 2 : 0);
  for (int i = 0; i < size; ++i) {
    push_term(state, term[i], scratch);
    if (!map) lua_rawseti(state, -2, i + 1);
    if (map && i % 2 == 1) lua_rawset(state, -3);
  }
  if (term.is(Term::Kind::list)) return;
  lua_rawgetp(state, LUA_REGISTRYINDEX, map ? &registry_keys.map : &registry_keys.tuple);
  lua_setmetatable(state, -2);
}

}  // namespace

void push_metatables(lua_State* state) {
  lua_newtable(state);
  lua_newtable(state);
  lua_pushliteral(state, "v");
  lua_setfield(state, -2, "__mode");
  lua_setmetatable(state, -2);
  lua_rawsetp(state, LUA_REGISTRYINDEX, &registry_keys.interned);
  for (const char* key : {&registry_keys.tuple, &registry_keys.map, &registry_keys.term}) {
    lua_newtable(state);
    lua_pushvalue(state, -1);
    lua_rawsetp(state, LUA_REGISTRYINDEX, key);
  }
}

Result<Term> take_terms(lua_State* state, int first, const std::function<bool()>& may_go_on) {
  const int top = lua_gettop(state);
  TermTaker taker(state, may_go_on);
  std::vector<Term> items;
  items.reserve(static_cast<size_t>(std::max(top - first + 1, 0)));
  for (int index = first; index <= top; ++index) {
    auto term = taker.take(index, 0);
    lua_settop(state, top);
    TRY(items.emplace_back(), std::move(term));
  }
  return Term::tuple(std::move(items));
}

void push_term(lua_State* state, const Term& term, Bytes& scratch) {
  using enum Term::Kind;
  luaL_checkstack(state, slots_of_a_level, "a term is nested too deeply");
  if (term.is(integer)) return lua_pushinteger(state, term.number());
  if (term.is(real)) return lua_pushnumber(state, term.real_number());
  if (term.is(binary)) return push_string(state, term.text());
  if (term.is(list) || term.is(tuple) || term.is(map)) return push_table(state, term, scratch);
  if (term.is_atom("true") || term.is_atom("false")) return lua_pushboolean(state, term.is_atom("true"));
  scratch.clear();
  encode_term(term, scratch);
  push_interned(state, scratch);
}

Serial serial_of(lua_State* state, int index) {
  if (lua_iscfunction(state, index) != 0) return 0;
  // In Lua 5.4 these pointers are the beginnings of the objects' blocks.
  const void* block =
      lua_isthread(state, index) ? lua_getextraspace(lua_tothread(state, index)) : lua_topointer(state, index);
  return static_cast<const Serial*>(block)[-1];
}

KeyOrder KeyOrder::of(lua_State* state, int index) {
  switch (lua_type(state, index)) {
    case LUA_TNIL:
      return {0};
    case LUA_TNUMBER:
      if (lua_isinteger(state, index) != 0) return {1, static_cast<long double>(lua_tointeger(state, index))};
      return {1, lua_tonumber(state, index)};
    case LUA_TSTRING:
      return {2, 0, string_at(state, index)};
    case LUA_TBOOLEAN:
      return {3, static_cast<long double>(lua_toboolean(state, index))};
    case LUA_TUSERDATA:
      return {4, 0, userdata_at(state, index)};
    default:
      return {5, static_cast<long double>(serial_of(state, index))};
  }
}

}  // namespace asterism::application::lua
