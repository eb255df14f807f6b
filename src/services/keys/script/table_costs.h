// Counts the steps that Lua will take within a table, so that they can be charged before it takes them. Keys are as the
// table stores them. Nothing here jumps.
#pragma once

#include "services/keys/script/lua_layout.h"

namespace asterism::keys::script::layout {

inline size_t node_count(const Table& table) { return size_t{1} << table.log2_nodes; }
inline size_t slot_count(const Table& table) { return static_cast<size_t>(table.array_size) + node_count(table); }

/// The nodes after the first that a search for the key can visit.
uint64_t count_collisions(const Table& table, const Slot& key);

/// How many slots a traversal has passed when it is at the key. The array comes before the nodes.
size_t count_slots_before(Table& table, const Slot& key);

/// Whether setting the key makes Lua rebuild the table.
bool needs_rehash(Table& table, const Slot& key);
/// The pairs of keys that will share a node in the rebuilt table. Rebuilding takes a step for each.
uint64_t count_rehash_collisions(const Table& table, const Slot& new_key);

}  // namespace asterism::keys::script::layout
