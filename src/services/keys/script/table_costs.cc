#include "services/keys/script/table_costs.h"

#include <array>
#include <cmath>
#include <optional>
#include <span>
#include <vector>

namespace asterism::keys::script::layout {

namespace {

constexpr int array_bits_max = 26;

/// The node at which Lua begins to search for the key.
size_t first_node(size_t nodes, const Slot& key) {
  const auto mask = static_cast<uint32_t>(nodes - 1);
  switch (key.type) {
    case LUA_TSTRING:
      return key.string->hash & mask;
    case LUA_TNUMBER:
      return key.number == 0 ? 0 : static_cast<uint32_t>(key.bits + (key.bits >> 32)) % (mask | 1);
    case LUA_TLIGHTUSERDATA:
      return static_cast<uint32_t>(key.bits) % (mask | 1);
    case LUA_TBOOLEAN:
      return static_cast<uint32_t>(key.boolean) & mask;
    default:
      return 0;
  }
}

/// The key's place in the array, or after it in the nodes.
std::optional<size_t> find_slot(Table& table, const Slot& key) {
  const auto address = reinterpret_cast<uintptr_t>(luaH_get(&table, &key));
  const auto array_size = static_cast<size_t>(table.array_size);
  const size_t in_array = (address - reinterpret_cast<uintptr_t>(table.array)) / sizeof(Slot);
  if (in_array < array_size) return in_array;
  const size_t in_nodes = (address - reinterpret_cast<uintptr_t>(table.nodes)) / sizeof(Node);
  if (in_nodes < node_count(table)) return array_size + in_nodes;
  return std::nullopt;
}

bool is_index_up_to(const Slot& key, size_t greatest) {
  if (key.type != LUA_TNUMBER) return false;
  return key.number >= 1 && key.number <= static_cast<double>(greatest) && std::floor(key.number) == key.number;
}

template <class Visit>
void visit_keys(const Table& table, const Slot& new_key, Visit visit) {
  visit(new_key);
  for (int index = 0; index < table.array_size; ++index) {
    if (table.array[index].type != LUA_TNIL) visit(Slot{.number = index + 1.0, .type = LUA_TNUMBER});
  }
  for (const Node& node : std::span(table.nodes, node_count(table))) {
    if (node.value.type != LUA_TNIL) visit(node.key);
  }
}

struct TableSizes {
  size_t array = 0;
  size_t nodes = 0;
};

/// Lua makes the array the greatest power of two that is more than half full, and gives nodes to the other keys.
TableSizes sizes_after_rehash(const Table& table, const Slot& new_key) {
  size_t keys = 0;
  std::array<size_t, array_bits_max + 1> indexes_by_bits{};
  visit_keys(table, new_key, [&](const Slot& key) {
    ++keys;
    if (is_index_up_to(key, 1 << array_bits_max))
      ++indexes_by_bits[std::bit_width(static_cast<size_t>(key.number) - 1)];
  });
  TableSizes sizes{.nodes = std::bit_ceil(keys)};
  size_t indexes = 0;
  for (int bits = 0; bits <= array_bits_max; ++bits) {
    indexes += indexes_by_bits[bits];
    const size_t array = size_t{1} << bits;
    if (indexes > array / 2) sizes = {.array = array, .nodes = std::bit_ceil(keys - indexes)};
  }
  return sizes;
}

}  // namespace

uint64_t count_collisions(const Table& table, const Slot& key) {
  uint64_t collisions = 0;
  const Node& first = table.nodes[first_node(node_count(table), key)];
  for (const Node* node = first.next; node != nullptr; node = node->next) ++collisions;
  return collisions;
}

size_t count_slots_before(Table& table, const Slot& key) {
  // A key that was deleted and collected during the traversal is not found. Its scan counts from the start.
  return find_slot(table, key).value_or(0);
}

bool needs_rehash(Table& table, const Slot& key) {
  const bool has_no_nodes = table.log2_nodes == 0 && table.last_free == table.nodes;
  const bool is_first_node_free = table.nodes[first_node(node_count(table), key)].value.type == LUA_TNIL;
  if ((is_first_node_free && !has_no_nodes) || find_slot(table, key)) return false;
  // Lua takes the next node that was never used. It is about to pass the same used ones.
  const Node* node = table.last_free;
  while (node != table.nodes && node[-1].key.type != LUA_TNIL) --node;
  return node == table.nodes;
}

uint64_t count_rehash_collisions(const Table& table, const Slot& new_key) {
  const TableSizes sizes = sizes_after_rehash(table, new_key);
  std::vector<uint32_t> keys_at_node(sizes.nodes);
  uint64_t collisions = 0;
  visit_keys(table, new_key, [&](const Slot& key) {
    if (!is_index_up_to(key, sizes.array)) collisions += keys_at_node[first_node(sizes.nodes, key)]++;
  });
  return collisions;
}

}  // namespace asterism::keys::script::layout
