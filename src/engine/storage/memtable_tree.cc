#include "engine/storage/memtable_tree.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "engine/base/assert.h"

namespace asterism {

namespace {

constexpr size_t fanout = 64;
constexpr size_t version_bytes = 8;
/// A stem changes in steps, since each change reads all entries of its node.
constexpr size_t stem_step_bytes = 8, stem_bytes_max = 48;

uint64_t load_version(const char* at) {
  uint64_t version;
  std::memcpy(&version, at, sizeof version);
  return version;
}

/// Reads on behind it.
uint32_t varint(const char*& at) {
  uint32_t number = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*at++);
    number |= static_cast<uint32_t>(byte & 0x7f) << shift;
    if (byte < 0x80) return number;
  }
}

}  // namespace

KeyPrefix prefix_of(std::string_view user_key) {
  uint64_t words[2] = {};
  if (user_key.size() >= sizeof words)
    std::memcpy(words, user_key.data(), sizeof words);  // without a call
  else
    std::memcpy(words, user_key.data(), user_key.size());
  return static_cast<KeyPrefix>(__builtin_bswap64(words[0])) << 64 | __builtin_bswap64(words[1]);
}

EntryKey EntryKey::of(const char* entry) {
  const uint32_t length = varint(entry);
  return of_internal({entry, length});
}

std::string_view value_of(const char* entry) {
  const uint32_t key = varint(entry);
  entry += key;
  const uint32_t size = varint(entry);
  return {entry, size};
}

size_t entry_bytes(const char* entry) {
  const std::string_view value = value_of(entry);
  return static_cast<size_t>(value.end() - entry);
}

EntryKey EntryKey::of_internal(std::string_view internal_key) {
  const size_t user = internal_key.size() - version_bytes;
  return {internal_key.substr(0, user), load_version(internal_key.data() + user)};
}

int compare(const EntryKey& a, const EntryKey& b) {
  if (const int users = a.user.compare(b.user); users != 0) return users;
  return a.version > b.version ? -1 : a.version < b.version ? 1 : 0;
}

/// What is looked for: the key, and whether its equal is on the left of the place.
struct MemtableTree::Probe {
  EntryKey key;
  bool after;

  /// Whether that entry is on the left of the place.
  bool passes(const char* entry) const {
    const int order = compare(EntryKey::of(entry), key);
    return after ? order <= 0 : order < 0;
  }
};

/// Of a leaf: its entries. Of an inner node: the least entry that each child had when it was split off.
struct MemtableTree::Node {
  size_t count = 0;
  /// Searches begin here. An inner node's first child takes everything below the second, and its entry may be gone.
  uint32_t first = 0;
  /// All user keys from `first` on begin with the stem, and their prefixes are of the bytes behind it.
  uint32_t stem_bytes = 0;
  char stem_room[stem_bytes_max];
  KeyPrefix prefixes[fanout];
  const char* entries[fanout];

  std::string_view stem() const { return {stem_room, stem_bytes}; }
  std::string_view user_key(size_t at) const { return EntryKey::of(entries[at]).user; }
  bool has_user_key(size_t at, std::string_view key) const {
    return key.size() >= stem_bytes && prefixes[at] == prefix_of(key.substr(stem_bytes)) && user_key(at) == key;
  }

  void put(size_t at, const char* entry) {
    std::copy_backward(prefixes + at, prefixes + count, prefixes + count + 1);
    std::copy_backward(entries + at, entries + count, entries + count + 1);
    entries[at] = entry;
    ++count;
    const std::string_view key = user_key(at);
    if (key.starts_with(stem()))
      prefixes[at] = prefix_of(key.substr(stem_bytes));
    else
      choose_stem();
  }
  void move_from(Node& left, size_t at) {
    count = left.count - at;
    stem_bytes = left.stem_bytes;
    left.stem().copy(stem_room, stem_bytes);
    std::copy(left.prefixes + at, left.prefixes + left.count, prefixes);
    std::copy(left.entries + at, left.entries + left.count, entries);
    left.count = at;
    left.choose_stem();
    if (count > first) choose_stem();
  }
  void choose_stem() {
    const std::string_view least = user_key(first), greatest = user_key(count - 1);
    const auto common = static_cast<size_t>(std::ranges::mismatch(least, greatest).in1 - least.begin());
    const std::string_view chosen = least.substr(0, std::min(common - common % stem_step_bytes, stem_bytes_max));
    if (chosen == stem()) return;
    stem_bytes = static_cast<uint32_t>(chosen.copy(stem_room, chosen.size()));
    for (size_t at = first; at < count; ++at) prefixes[at] = prefix_of(user_key(at).substr(stem_bytes));
  }
};

struct MemtableTree::Leaf : Node {
  Leaf* next = nullptr;
  Leaf* previous = nullptr;
};

struct MemtableTree::Inner : Node {
  Node* children[fanout]{};

  Inner() { first = 1; }
  void put_child(size_t at, const char* entry, Node* child) {
    std::copy_backward(children + at, children + count, children + count + 1);
    children[at] = child;
    put(at, entry);
  }
};

MemtableTree::MemtableTree() {
  leaves_.push_back(std::make_unique<Leaf>());
  root_ = first_ = last_ = leaves_.back().get();
}

MemtableTree::~MemtableTree() = default;

/// The first place whose entry the probe does not pass.
size_t MemtableTree::lower_bound(const Node& node, const Probe& probe) {
  size_t low = node.first, high = node.count;
  const int stem_order = probe.key.user.substr(0, node.stem_bytes).compare(node.stem());
  if (stem_order != 0) return stem_order < 0 ? low : high;
  const KeyPrefix prefix = prefix_of(probe.key.user.substr(node.stem_bytes));
  while (low < high) {
    const size_t middle = (low + high) / 2;
    const KeyPrefix other = node.prefixes[middle];
    if (other != prefix ? other < prefix : probe.passes(node.entries[middle]))
      low = middle + 1;
    else
      high = middle;
  }
  return low;
}

/// The leaf that the probe's place is in, and the nodes above it from the root on.
MemtableTree::Leaf* MemtableTree::descend(const Probe& probe, std::vector<Inner*>* path) const {
  Node* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    auto* inner = static_cast<Inner*>(node);
    if (path != nullptr) path->push_back(inner);
    node = inner->children[lower_bound(*inner, probe) - 1];
  }
  return static_cast<Leaf*>(node);
}

const char* MemtableTree::insert(const char* entry, const std::function<bool(const char*)>& may_go) {
  const EntryKey key = EntryKey::of(entry);
  const Probe probe{.key = key, .after = true};
  path_.clear();
  Leaf* leaf = descend(probe, &path_);
  const size_t at = lower_bound(*leaf, probe);
  // Nodes above know a leaf by its first entry. That one stays: what comes before it has its place at the end of the
  // leaf before. Only in the first leaf it may go, because no search compares with the first child's first entry.
  if (may_go && at < leaf->count && leaf->has_user_key(at, key.user) && may_go(leaf->entries[at]))
    return std::exchange(leaf->entries[at], entry);
  put(leaf, at, entry);
  return nullptr;
}

/// `path_` leads to the leaf.
void MemtableTree::put(Leaf* leaf, size_t at, const char* entry) {
  if (leaf->count == fanout) {
    // Keys that only grow leave full leaves behind.
    const bool at_the_end = leaf == last_ && at == fanout;
    leaves_.push_back(std::make_unique<Leaf>());
    Leaf* right = leaves_.back().get();
    right->move_from(*leaf, at_the_end ? fanout : fanout / 2);
    right->next = leaf->next;
    right->previous = leaf;
    (leaf->next != nullptr ? leaf->next->previous : last_) = right;
    leaf->next = right;
    const bool goes_right = at_the_end || at > leaf->count;
    if (goes_right) at -= leaf->count;
    (goes_right ? right : leaf)->put(at, entry);
    grow(path_, right);
    return;
  }
  leaf->put(at, entry);
}

/// A node was split: its right half becomes known to the nodes above, which may split as well.
void MemtableTree::grow(std::vector<Inner*>& path, Node* right) {
  const char* least = right->entries[0];
  while (!path.empty()) {
    Inner* parent = path.back();
    path.pop_back();
    size_t at = lower_bound(*parent, {.key = EntryKey::of(least), .after = true});
    if (parent->count < fanout) return parent->put_child(at, least, right);
    inner_.push_back(std::make_unique<Inner>());
    Inner* split = inner_.back().get();
    const bool at_the_end = at == fanout;
    const size_t keep = at_the_end ? fanout - 1 : fanout / 2;
    std::copy(parent->children + keep, parent->children + parent->count, split->children);
    split->move_from(*parent, keep);
    if (at > keep)
      split->put_child(at - keep, least, right);
    else
      parent->put_child(at, least, right);
    least = split->entries[0];
    right = split;
  }
  inner_.push_back(std::make_unique<Inner>());
  Inner* top = inner_.back().get();
  // The entry that the root began with may be gone.
  top->put_child(0, first_->entries[0], root_);
  top->put_child(1, least, right);
  root_ = top;
  ++height_;
}

MemtableTree::Place MemtableTree::find(const EntryKey& key, bool after) const {
  const Probe probe{.key = key, .after = after};
  const Leaf* leaf = descend(probe, nullptr);
  return {leaf, lower_bound(*leaf, probe)};
}

size_t MemtableTree::copy_forward(Place place, std::span<const char*> out) {
  size_t filled = 0;
  for (const Leaf* leaf = place.leaf; leaf != nullptr && filled < out.size(); leaf = leaf->next, place.at = 0) {
    const size_t some = std::min(leaf->count - place.at, out.size() - filled);
    std::copy_n(leaf->entries + place.at, some, out.data() + filled);
    filled += some;
  }
  return filled;
}

/// What is on the left of the place.
size_t MemtableTree::copy_backward(Place place, std::span<const char*> out) {
  size_t filled = 0;
  while (filled < out.size()) {
    for (; place.at > 0 && filled < out.size(); --place.at) out[filled++] = place.leaf->entries[place.at - 1];
    if (place.leaf->previous == nullptr) break;
    place.leaf = place.leaf->previous;
    place.at = place.leaf->count;
  }
  return filled;
}

/// Null below a node with a stem, where the first bytes of a key do not tell the way.
const MemtableTree::Leaf* MemtableTree::leaf_near(KeyPrefix prefix) const {
  const Node* node = root_;
  for (size_t level = 0; level < height_; ++level) {
    const auto* inner = static_cast<const Inner*>(node);
    if (inner->stem_bytes > 0) return nullptr;
    const KeyPrefix* behind = std::upper_bound(inner->prefixes + 1, inner->prefixes + inner->count, prefix);
    node = inner->children[behind - inner->prefixes - 1];
  }
  return static_cast<const Leaf*>(node);
}

void MemtableTree::prefetch(std::span<const KeyPrefix> keys) const {
  constexpr size_t at_once = 32, line_bytes = 64, entry_lines = 3;
  struct Near {
    KeyPrefix key;
    const Leaf* leaf;
    const char* const* entry;
  };
  std::array<Near, at_once> near;
  for (; !keys.empty(); keys = keys.subspan(std::min(at_once, keys.size()))) {
    size_t count = 0;
    for (const KeyPrefix key : keys.first(std::min(at_once, keys.size()))) {
      const Leaf* found = leaf_near(key);
      if (found == nullptr) continue;
      near[count++] = {.key = key, .leaf = found, .entry = nullptr};
      const char* leaf = reinterpret_cast<const char*>(found);
      for (size_t at = 0; at < offsetof(Node, entries); at += line_bytes) __builtin_prefetch(leaf + at);
    }
    for (size_t i = 0; i < count; ++i) {
      const Leaf& leaf = *near[i].leaf;
      const size_t at =
          static_cast<size_t>(std::lower_bound(leaf.prefixes, leaf.prefixes + leaf.count, near[i].key) - leaf.prefixes);
      near[i].entry = at < leaf.count ? &leaf.entries[at] : nullptr;
      if (near[i].entry != nullptr) __builtin_prefetch(static_cast<const void*>(near[i].entry), 1);
    }
    for (size_t i = 0; i < count; ++i)
      for (size_t line = 0; near[i].entry != nullptr && line < entry_lines; ++line)
        __builtin_prefetch(*near[i].entry + line * line_bytes);
  }
}

bool MemtableTree::contains(const EntryKey& key) const {
  const char* found;
  return at_or_after(key, false, {&found, 1}) == 1 && compare(EntryKey::of(found), key) == 0;
}

size_t MemtableTree::first(std::span<const char*> out) const { return copy_forward({first_, 0}, out); }

size_t MemtableTree::at_or_after(const EntryKey& key, bool after, std::span<const char*> out) const {
  return copy_forward(find(key, after), out);
}

size_t MemtableTree::last(std::span<const char*> out) const { return copy_backward({last_, last_->count}, out); }

size_t MemtableTree::at_or_before(const EntryKey& key, bool before, std::span<const char*> out) const {
  return copy_backward(find(key, !before), out);
}

size_t MemtableTree::memory_bytes() const { return leaves_.size() * sizeof(Leaf) + inner_.size() * sizeof(Inner); }

}  // namespace asterism
