#include "services/applications/lua/values.h"

#include <cmath>
#include <map>

#include "services/applications/erlang/external.h"
#include "services/applications/lua/sandbox.h"

namespace asterism::applications::lua {

namespace {

/// Their addresses are keys of Lua's registry.
struct RegistryKeys {
  char tuple = 0, map = 0, term = 0, interned = 0;
};
constexpr RegistryKeys registry_keys;
constexpr int slots_of_a_level = 6;
/// A string of this size is copied once, however often a value refers to it.
constexpr size_t shared_string_bytes_min = 4 << 10;

/// Uses only calls of Lua that allocate nothing, and so cannot raise.
class TermTaker {
 public:
  TermTaker(lua_State* state, RecentTerms& recent, const std::function<bool()>& may_go_on)
      : state_(state), recent_(recent), may_go_on_(may_go_on) {}

  Result<Term> take(int index, size_t depth) {
    const bool table = lua_type(state_, index) == LUA_TTABLE;
    TRY(Term term, table ? take_table(lua_absindex(state_, index), depth) : take_plain(index));
    weight_ += table ? Term::own_weight + Term::content_weight : term.weight();
    if (weight_ > message_limits.weight)
      return fail(ErrorCode::too_large, "a value takes more than {} MiB", message_limits.weight >> 20);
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
        return take_string(bytes_at(state_, index));
      case LUA_TUSERDATA:
        return recent_.decode(bytes_at(state_, index));
      case LUA_TNUMBER:
        if (lua_isinteger(state_, index) != 0) return Term::integer(lua_tointeger(state_, index));
        if (std::isfinite(lua_tonumber(state_, index))) return Term::real(lua_tonumber(state_, index));
        return fail(ErrorCode::invalid_argument, "infinity and NaN cannot be sent or saved");
      default:
        return fail(ErrorCode::invalid_argument, "a {} cannot be sent or saved", lua_typename(state_, type));
    }
  }

  Term take_string(BytesView text) {
    if (text.size() < shared_string_bytes_min) return Term::binary(Bytes(text));
    const auto [shared, is_new] = shared_strings_.try_emplace(text.data());
    if (is_new) shared->second = Term::binary(Bytes(text));
    return shared->second;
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
    if (++tables_ % tables_between_checks == 0 && !may_go_on_())
      return fail(ErrorCode::too_large, "a value takes too long to copy");
    const bool tuple = has_metatable(state_, index, registry_keys.tuple);
    const bool sequence = !is_marked_as_map(state_, index) && is_sequence(index);
    if (tuple && !sequence) return fail(ErrorCode::invalid_argument, "a tuple has a gap, or a key that is no position");
    if (sequence) {
      const size_t size = lua_rawlen(state_, index);
      std::vector<Term> items;
      items.reserve(size);
      for (; items.size() < size; lua_pop(state_, 1)) {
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
    const size_t count = entries.size();
    Term map = Term::map(std::move(entries));
    if (map.items().size() != 2 * count)
      return fail(ErrorCode::invalid_argument, "two keys of a table have equal content");
    return map;
  }

  lua_State* state_;
  RecentTerms& recent_;
  const std::function<bool()>& may_go_on_;
  size_t weight_ = 0, tables_ = 0;
  std::map<const void*, Term> shared_strings_;  // by their address in Lua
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
    Sandbox::set_in_shared_table(state, -5);
  }
  lua_replace(state, -3);
  lua_pop(state, 1);
}

/// Lua turns a float that is whole into an integer key.
bool has_whole_float_key(const Term& map) {
  for (size_t i = 0; i < map.items().size(); i += 2)
    if (map[i].is(Term::Kind::real) && map[i].real_number() == std::floor(map[i].real_number())) return true;
  return false;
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
  push_weak_table(state, "v");
  lua_rawsetp(state, LUA_REGISTRYINDEX, &registry_keys.interned);
  for (const char* key : {&registry_keys.tuple, &registry_keys.map, &registry_keys.term}) {
    lua_newtable(state);
    lua_pushvalue(state, -1);
    lua_rawsetp(state, LUA_REGISTRYINDEX, key);
  }
}

Result<Term> RecentTerms::decode(BytesView encoded) {
  constexpr size_t kept_bytes_max = 256;
  for (const auto& [bytes, term] : terms_)
    if (bytes == encoded) return term;
  TRY(Term term, decode_term(encoded));
  if (encoded.size() <= kept_bytes_max) terms_[oldest_++ % terms_.size()] = {Bytes(encoded), term};
  return term;
}

Result<Term> take_terms(lua_State* state, int first, RecentTerms& recent, const std::function<bool()>& may_go_on) {
  const int top = lua_gettop(state);
  TermTaker taker(state, recent, may_go_on);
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
  if (term.is(list) || term.is(tuple) || (term.is(map) && !has_whole_float_key(term)))
    return push_table(state, term, scratch);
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
  return Heap::serial_of(block);
}

BytesView bytes_at(lua_State* state, int index) {
  const void* bytes = lua_isuserdata(state, index) != 0 ? lua_touserdata(state, index) : lua_tostring(state, index);
  return {static_cast<const char*>(bytes), lua_rawlen(state, index)};
}

bool has_metatable(lua_State* state, int index, const char& key) {
  if (lua_getmetatable(state, index) == 0) return false;
  lua_rawgetp(state, LUA_REGISTRYINDEX, &key);
  const bool same = lua_rawequal(state, -1, -2) != 0;
  lua_pop(state, 2);
  return same;
}

bool is_marked_as_map(lua_State* state, int index) {
  return has_metatable(state, index, registry_keys.map) || has_metatable(state, index, watched_map_key);
}

void mark_as_map(lua_State* state, int index) {
  lua_rawgetp(state, LUA_REGISTRYINDEX, &registry_keys.map);
  lua_setmetatable(state, index);
}

void push_weak_table(lua_State* state, const char* mode) {
  lua_newtable(state);
  lua_newtable(state);
  lua_pushstring(state, mode);
  lua_setfield(state, -2, "__mode");
  lua_setmetatable(state, -2);
}

}  // namespace asterism::applications::lua
