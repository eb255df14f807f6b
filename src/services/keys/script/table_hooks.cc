// Every access of Lua to a table passes here (rename_lua.cmake). The hooks keep addresses out of the order of keys,
// keep the library read-only, and charge for long searches.
#include "engine/base/assert.h"
#include "services/keys/script/session.h"
#include "services/keys/script/table_costs.h"

namespace asterism::keys::script::layout {

namespace {

/// A search among so few slots is not charged.
constexpr size_t small_table_slots = 16;
constexpr size_t scanned_slots_per_instruction = 4;

bool is_object(const Slot& value) { return value.type >= LUA_TTABLE; }

/// Lua hashes a table, function or coroutine by its address. Such a key is stored as light userdata with its offset.
Slot stored_key(const Slot& key) {
  if (!is_object(key)) return key;
  return {.bits = session().heap.offset_of(key.pointer), .type = LUA_TLIGHTUSERDATA};
}

/// A table keeps the address of a deleted key, and `next` compares with it. If such a string were freed, malloc would
/// decide whether another gets the same address.
bool is_large_string(const Slot& value) {
  return value.type == LUA_TSTRING && sizeof(String) + value.string->size >= small_block_bytes_max;
}

/// The registry maps the stored key to the original, and so keeps that from the collector until the run ends.
void register_key(lua_State* lua, const Slot& original) {
  const Slot key = stored_key(original);
  session().is_library_writable = true;
  luaA_pushobject(lua, &key);
  luaA_pushobject(lua, &original);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  session().is_library_writable = false;
}

Slot original_key(lua_State* lua, const Slot& key) {
  // The only light userdata that scripts have is cjson.null.
  if (key.type != LUA_TLIGHTUSERDATA || key.bits == 0) return key;
  auto* registry = static_cast<Table*>(const_cast<void*>(lua_topointer(lua, LUA_REGISTRYINDEX)));
  const Slot object = *luaH_get(registry, &key);
  ASSERT(is_object(object));
  return object;
}

void charge_collisions(const Table& table, const Slot& key) {
  if (node_count(table) > small_table_slots) charge(count_collisions(table, key));
}

void charge_rehash(Table& table, const Slot& key) {
  if (slot_count(table) <= small_table_slots || !needs_rehash(table, key)) return;
  charge(slot_count(table));
  charge(count_rehash_collisions(table, key));
}

size_t slots_passed(Table& table, const Slot& key) {
  charge_collisions(table, key);
  return count_slots_before(table, key);
}

}  // namespace

extern "C" const Slot* lua51_hook_luaH_get(Table* table, const Slot* key) {
  const Slot stored = stored_key(*key);
  charge_collisions(*table, stored);
  return luaH_get(table, &stored);
}

extern "C" const Slot* lua51_hook_luaH_getstr(Table* table, const String* key) {
  charge_collisions(*table, {.string = key, .type = LUA_TSTRING});
  return luaH_getstr(table, key);
}

/// The loops of the library `table` are charged here, in luaH_setnum and in luaH_next.
extern "C" const Slot* lua51_hook_luaH_getnum(Table* table, int key) {
  charge(2);
  charge_collisions(*table, {.number = static_cast<double>(key), .type = LUA_TNUMBER});
  return luaH_getnum(table, key);
}

extern "C" Slot* lua51_hook_luaH_set(lua_State* lua, Table* table, const Slot* key) {
  if (session().heap.is_library(table)) {
    if (!session().is_library_writable) luaG_runerror(lua, "Attempt to modify a readonly table");
  } else if (is_object(*key) || is_large_string(*key)) {
    register_key(lua, *key);
  }
  const Slot stored = stored_key(*key);
  charge_collisions(*table, stored);
  charge_rehash(*table, stored);
  return luaH_set(lua, table, &stored);
}

extern "C" Slot* lua51_hook_luaH_setnum(lua_State* lua, Table* table, int key) {
  charge(2);
  const Slot number{.number = static_cast<double>(key), .type = LUA_TNUMBER};
  return lua51_hook_luaH_set(lua, table, &number);
}

extern "C" int lua51_hook_luaH_next(lua_State* lua, Table* table, Slot* key) {
  charge(4);
  *key = stored_key(*key);
  const bool is_large = slot_count(*table) > small_table_slots;
  const size_t from = is_large ? slots_passed(*table, *key) : 0;
  const int found = luaH_next(lua, table, key);
  if (is_large) {
    const size_t to = found != 0 ? slots_passed(*table, *key) : slot_count(*table);
    charge((to - from) / scanned_slots_per_instruction);
  }
  if (found != 0) *key = original_key(lua, *key);
  return found;
}

}  // namespace asterism::keys::script::layout
