// Every access of Lua to a table passes here (rename_lua.cmake). The hooks keep addresses out of the order of keys,
// keep the library read-only, and charge for long searches.
#include "base/assert.h"
#include "keys/script/lua_layout.h"
#include "keys/script/session.h"

namespace asterism::keys::script::layout {

namespace {

/// A search among so few slots is not charged.
constexpr size_t small_table_slots = 16;
constexpr size_t scanned_slots_per_instruction = 4;

size_t node_count(const Table& table) { return size_t{1} << table.log2_nodes; }
size_t slot_count(const Table& table) { return static_cast<size_t>(table.array_size) + node_count(table); }
bool is_object(const Slot& value) { return value.type >= LUA_TTABLE; }

/// Lua hashes a table, function or coroutine by its address. Such a key is stored as light userdata with its offset.
Slot stored_key(const Slot& key) {
  if (!is_object(key)) return key;
  return {.bits = session().heap.offset_of(key.pointer), .type = LUA_TLIGHTUSERDATA};
}

/// The registry maps the stored key to its object, and so keeps the object from the collector until the run ends.
void register_key(lua_State* lua, const Slot& object) {
  const Slot key = stored_key(object);
  const bool was_writable = std::exchange(session().is_library_writable, true);
  luaA_pushobject(lua, &key);
  luaA_pushobject(lua, &object);
  lua_rawset(lua, LUA_REGISTRYINDEX);
  session().is_library_writable = was_writable;
}

Slot original_key(lua_State* lua, const Slot& key) {
  // The only light userdata that scripts have is cjson.null.
  if (key.type != LUA_TLIGHTUSERDATA || key.bits == 0) return key;
  auto* registry = static_cast<Table*>(const_cast<void*>(lua_topointer(lua, LUA_REGISTRYINDEX)));
  const Slot object = *luaH_get(registry, &key);
  ASSERT(is_object(object));
  return object;
}

/// The node at which Lua begins to search for a stored key.
size_t first_node(const Table& table, const Slot& key) {
  const size_t mask = node_count(table) - 1;
  const auto low = static_cast<uint32_t>(key.bits);
  switch (key.type) {
    case LUA_TSTRING:
      return key.string->hash & mask;
    case LUA_TNUMBER:
      return key.number == 0 ? 0 : (low + static_cast<uint32_t>(key.bits >> 32)) % mask;
    case LUA_TLIGHTUSERDATA:
      return low % mask;
    case LUA_TBOOLEAN:
      return key.boolean != 0;
    default:
      return 0;
  }
}

void charge_collisions(const Table& table, const Slot& key) {
  if (node_count(table) <= small_table_slots) return;
  uint64_t collisions = 0;
  for (const Node* node = table.nodes[first_node(table, key)].next; node != nullptr; node = node->next) ++collisions;
  charge(collisions);
}

/// How many slots a traversal has passed when it is at a stored key. The array comes before the nodes.
size_t slots_passed(Table& table, const Slot& key) {
  if (key.type == LUA_TNIL) return 0;
  charge_collisions(table, key);
  const auto address = reinterpret_cast<uintptr_t>(luaH_get(&table, &key));
  const auto array_size = static_cast<size_t>(table.array_size);
  const size_t in_array = (address - reinterpret_cast<uintptr_t>(table.array)) / sizeof(Slot);
  if (in_array < array_size) return in_array;
  const size_t in_nodes = (address - reinterpret_cast<uintptr_t>(table.nodes)) / sizeof(Node);
  // The key is not found if it was deleted and collected during the traversal. Its scan is charged from the start.
  return in_nodes < node_count(table) ? array_size + in_nodes : 0;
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
  if (session().heap.is_library(table) && !session().is_library_writable)
    luaG_runerror(lua, "Attempt to modify a readonly table");
  if (is_object(*key)) register_key(lua, *key);
  const Slot stored = stored_key(*key);
  charge_collisions(*table, stored);
  const Node* nodes = table->nodes;
  Slot* value = luaH_set(lua, table, &stored);
  const bool has_rehashed = table->nodes != nodes;
  if (has_rehashed) charge(slot_count(*table) / scanned_slots_per_instruction);
  return value;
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
