#include "services/applications/lua/key_order.h"

#include <algorithm>

#include "services/applications/lua/values.h"

namespace asterism::applications::lua {

// The table is the first argument of each function here.

namespace {

/// Their addresses are keys of Lua's registry.
struct OrderKeys {
  char sorted = 0, heaps = 0, watcher = 0;
};
constexpr OrderKeys order_keys;
/// Up to this size a table is searched at each `next`.
constexpr lua_Unsigned searched_keys_max = 16;
constexpr lua_Unsigned unnoted_elements_max = 4096;

/// It refers to the value, which must stay alive.
struct KeyOrder {
  int rank = 0;
  int place = 0;  // for the caller; not compared
  long double number = 0;
  BytesView text{};

  static KeyOrder of(lua_State* state, int index) {
    switch (lua_type(state, index)) {
      case LUA_TNIL:
        return {.rank = 0};
      case LUA_TNUMBER:
        if (lua_isinteger(state, index) == 0) return {.rank = 1, .number = lua_tonumber(state, index)};
        return {.rank = 1, .number = static_cast<long double>(lua_tointeger(state, index))};
      case LUA_TSTRING:
        return {.rank = 2, .text = bytes_at(state, index)};
      case LUA_TBOOLEAN:
        return {.rank = 3, .number = static_cast<long double>(lua_toboolean(state, index))};
      case LUA_TUSERDATA:
        return {.rank = 4, .text = bytes_at(state, index)};
      default:
        if (const Serial serial = serial_of(state, index))
          return {.rank = 5, .number = static_cast<long double>(serial)};
        return {.rank = 6,
                .number = static_cast<long double>(reinterpret_cast<uintptr_t>(lua_topointer(state, index)))};
    }
  }
  static KeyOrder in(lua_State* state, int array, lua_Integer place) {
    lua_rawgeti(state, array, place);
    const KeyOrder order = of(state, -1);
    lua_pop(state, 1);
    return order;
  }
  bool operator<(const KeyOrder& other) const {
    return std::tie(rank, number, text) < std::tie(other.rank, other.number, other.text);
  }
};

lua_Integer length_of(lua_State* state, int array) { return static_cast<lua_Integer>(lua_rawlen(state, array)); }

/// Stops counting beyond `most`.
lua_Unsigned count_keys(lua_State* state, lua_Unsigned most) {
  const int top = lua_gettop(state);
  lua_Unsigned count = 0;
  for (lua_pushnil(state); count <= most && lua_next(state, 1) != 0; lua_pop(state, 1)) ++count;
  lua_settop(state, top);
  return count;
}

/// The two arrays at the top have room for all keys, so nothing raises.
void fill_in_order(lua_State* state, int count, bool as_heap) {
  const int ordered = lua_gettop(state) - 1, unordered = lua_gettop(state);
  std::vector<KeyOrder> keys;
  keys.reserve(count);
  for (lua_pushnil(state); lua_next(state, 1) != 0;) {
    lua_copy(state, -2, -1);
    keys.push_back(KeyOrder::of(state, -1));
    keys.back().place = static_cast<int>(keys.size());
    lua_rawseti(state, unordered, keys.back().place);
  }
  if (as_heap)
    std::make_heap(keys.begin(), keys.end(), [](const KeyOrder& a, const KeyOrder& b) { return b < a; });
  else
    std::sort(keys.begin(), keys.end());
  for (size_t i = 0; i < keys.size(); ++i) {
    lua_rawgeti(state, unordered, keys[i].place);
    lua_rawseti(state, ordered, static_cast<lua_Integer>(i) + 1);
  }
}

void push_keys(lua_State* state, bool as_heap) {
  const int count = static_cast<int>(count_keys(state, INT32_MAX));
  lua_createtable(state, count, 0);
  lua_createtable(state, count, 0);
  fill_in_order(state, count, as_heap);
  lua_pop(state, 1);
  note_work(state, count);
}

/// Pushes the table's entry of the cache, or returns false.
bool push_cached(lua_State* state, const char& cache) {
  lua_rawgetp(state, LUA_REGISTRYINDEX, &cache);
  lua_pushvalue(state, 1);
  const bool found = lua_rawget(state, -2) != LUA_TNIL;
  lua_remove(state, -2);
  if (!found) lua_pop(state, 1);
  return found;
}

/// `entry`: an index of the stack, or 0 for none.
void set_cached(lua_State* state, const char& cache, int entry) {
  lua_rawgetp(state, LUA_REGISTRYINDEX, &cache);
  lua_pushvalue(state, 1);
  entry != 0 ? lua_pushvalue(state, entry) : lua_pushnil(state);
  lua_rawset(state, -3);
  lua_pop(state, 1);
}

void set_watcher(lua_State* state) {
  lua_rawgetp(state, LUA_REGISTRYINDEX, is_marked_as_map(state, 1) ? &watched_map_key : &order_keys.watcher);
  lua_setmetatable(state, 1);
}

/// False if the table has a metatable of its own.
bool watch(lua_State* state) {
  if (is_watched(state, 1)) return true;
  if (!is_marked_as_map(state, 1) && lua_getmetatable(state, 1) != 0) {
    lua_pop(state, 1);
    return false;
  }
  set_cached(state, order_keys.sorted, 0);
  set_cached(state, order_keys.heaps, 0);
  set_watcher(state);
  return true;
}

/// Pushes the key at this place of the array and its value, unless the table lacks the key.
bool push_entry(lua_State* state, int array, lua_Integer place) {
  lua_rawgeti(state, array, place);
  lua_pushvalue(state, -1);
  if (lua_rawget(state, 1) != LUA_TNIL) return true;
  lua_pop(state, 2);
  return false;
}

int push_no_key(lua_State* state) {
  lua_pushnil(state);
  return 1;
}

/// The hidden metatable's __newindex.
int add_watched_key(lua_State* state) {
  if (lua_isnil(state, 3) && !lua_isnil(state, 2)) return 0;
  // If memory runs out below, the caches are not trusted.
  stop_watching(state);
  lua_pushvalue(state, 2);
  lua_pushvalue(state, 3);
  lua_rawset(state, 1);
  if (!push_cached(state, order_keys.heaps)) return 0;
  const int heap = lua_gettop(state);
  const KeyOrder key = KeyOrder::of(state, 2);
  lua_Integer place = length_of(state, heap) + 1;
  for (; place > 1 && key < KeyOrder::in(state, heap, place / 2); place /= 2) {
    lua_rawgeti(state, heap, place / 2);
    lua_rawseti(state, heap, place);
  }
  // A float that is whole has become an integer key.
  int is_whole = 0;
  const lua_Integer whole = lua_type(state, 2) == LUA_TNUMBER ? lua_tointegerx(state, 2, &is_whole) : 0;
  is_whole != 0 ? lua_pushinteger(state, whole) : lua_pushvalue(state, 2);
  lua_rawseti(state, heap, place);
  set_watcher(state);
  return 0;
}

void pop_least(lua_State* state, int heap, lua_Integer size) {
  const KeyOrder last = KeyOrder::in(state, heap, size);
  lua_Integer place = 1;
  for (lua_Integer child = 2; child < size; child = 2 * place) {
    if (child + 1 < size && KeyOrder::in(state, heap, child + 1) < KeyOrder::in(state, heap, child)) ++child;
    if (!(KeyOrder::in(state, heap, child) < last)) break;
    lua_rawgeti(state, heap, child);
    lua_rawseti(state, heap, std::exchange(place, child));
  }
  lua_rawgeti(state, heap, size);
  lua_rawseti(state, heap, place);
  lua_pushnil(state);
  lua_rawseti(state, heap, size);
}

/// The heap is at the top. It may have keys that the table has lost.
int least_of_heap(lua_State* state) {
  const int heap = lua_gettop(state);
  for (lua_Integer size = length_of(state, heap); size > 0; --size) {
    if (push_entry(state, heap, 1)) return 2;
    pop_least(state, heap, size);
  }
  return push_no_key(state);
}

/// The place of the second argument in the sorted keys at the top. If they lack it: minus the number of lesser keys.
lua_Integer place_of_key(lua_State* state) {
  const int sorted = lua_gettop(state);
  const KeyOrder key = KeyOrder::of(state, 2);
  lua_Integer low = 0, high = length_of(state, sorted);
  while (low < high) {
    const lua_Integer middle = (low + high + 1) / 2;
    key < KeyOrder::in(state, sorted, middle) ? high = middle - 1 : low = middle;
  }
  return low > 0 && !(KeyOrder::in(state, sorted, low) < key) ? low : -low;
}

int next_of_sorted(lua_State* state, lua_Integer place) {
  const int sorted = lua_gettop(state);
  for (const lua_Integer size = length_of(state, sorted); place < size;)
    if (push_entry(state, sorted, ++place)) return 2;
  return push_no_key(state);
}

int next_by_search(lua_State* state) {
  lua_settop(state, 2);
  lua_settop(state, 4);  // 3 and 4: the least key so far, and its value
  const KeyOrder after = KeyOrder::of(state, 2);
  KeyOrder least{.rank = INT32_MAX};
  lua_Unsigned count = 0;
  for (lua_pushnil(state); lua_next(state, 1) != 0; lua_pop(state, 1), ++count) {
    const KeyOrder key = KeyOrder::of(state, -2);
    if (!(after < key && key < least)) continue;
    least = key;
    lua_copy(state, -2, 3);
    lua_copy(state, -1, 4);
  }
  note_work(state, count);
  return lua_isnil(state, 3) ? push_no_key(state) : 2;
}

bool is_small(lua_State* state) { return count_keys(state, searched_keys_max) <= searched_keys_max; }

int first_key(lua_State* state) {
  if (!is_watched(state, 1))
    set_cached(state, order_keys.sorted, 0);
  else if (push_cached(state, order_keys.heaps))
    return least_of_heap(state);
  if (is_small(state) || !watch(state)) return next_by_search(state);
  push_keys(state, true);
  set_cached(state, order_keys.heaps, lua_gettop(state));
  return least_of_heap(state);
}

}  // namespace

void note_work(lua_State* state, lua_Unsigned elements) {
  if (elements > unnoted_elements_max) lua_sethook(state, lua_gethook(state), lua_gethookmask(state), 1);
}

void open_key_order(lua_State* state) {
  for (const char* cache : {&order_keys.sorted, &order_keys.heaps}) {
    push_weak_table(state, "kv");
    lua_rawsetp(state, LUA_REGISTRYINDEX, cache);
  }
  for (const char* watcher : {&order_keys.watcher, &watched_map_key}) {
    lua_newtable(state);
    lua_pushcfunction(state, add_watched_key);
    lua_setfield(state, -2, "__newindex");
    lua_rawsetp(state, LUA_REGISTRYINDEX, watcher);
  }
}

bool is_watched(lua_State* state, int index) {
  return has_metatable(state, index, order_keys.watcher) || has_metatable(state, index, watched_map_key);
}

void stop_watching(lua_State* state) {
  if (!is_watched(state, 1)) return;
  set_cached(state, order_keys.sorted, 0);
  if (is_marked_as_map(state, 1)) return mark_as_map(state, 1);
  lua_pushnil(state);
  lua_setmetatable(state, 1);
}

int sorted_keys(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  push_keys(state, false);
  return 1;
}

int next_in_order(lua_State* state) {
  luaL_checktype(state, 1, LUA_TTABLE);
  lua_settop(state, 2);
  if (lua_isnil(state, 2)) return first_key(state);
  if (push_cached(state, order_keys.sorted))
    if (const lua_Integer place = place_of_key(state); place > 0) return next_of_sorted(state, place);
  // Lua's own `next` raises for a key that the table has not had.
  lua_pushvalue(state, 2);
  lua_next(state, 1);
  lua_settop(state, 2);
  if (is_small(state)) return next_by_search(state);
  watch(state);
  push_keys(state, false);
  set_cached(state, order_keys.sorted, lua_gettop(state));
  return next_of_sorted(state, std::abs(place_of_key(state)));
}

}  // namespace asterism::applications::lua
