// The Merkle Patricia trie, whose root commits to everything in it (yellow paper, appendix D).
//
// Nodes are shared between copies: a copy costs nothing and stays as it is, so a chain may keep the state of every
// block. A trie may stand over a store that has its nodes by their hashes; then only what is looked at is in memory.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "services/ledgers/evm/keccak.h"

namespace asterism::ledgers {

/// The root of a trie without entries.
inline constexpr Hash empty_trie_root{{0x56, 0xe8, 0x1f, 0x17, 0x1b, 0xcc, 0x55, 0xa6, 0xff, 0x83, 0x45,
                                       0xe6, 0x92, 0xc0, 0xf8, 0x6e, 0x5b, 0x48, 0xe0, 0x1b, 0x99, 0x6c,
                                       0xad, 0xc0, 0x01, 0x62, 0x2f, 0xb5, 0xe3, 0x63, 0xb4, 0x21}};

/// What is named by its hash: nodes of tries, and codes. It has whatever it is asked for: one that lost something
/// cannot go on.
class HashStore {
 public:
  virtual ~HashStore() = default;
  virtual Bytes load(const Hash& hash) const = 0;
};

// The encodings of nodes. `path`: one nibble a byte. A reference is what a node's parent holds of it, encoded: its
// hash, or itself where it is shorter than that.
Bytes to_nibbles(BytesView key);
Bytes from_nibbles(BytesView nibbles);
Bytes encode_leaf(BytesView path, BytesView value);
Bytes encode_extension(BytesView path, BytesView reference);
/// `references`: those of the 16 children one after the other, empty strings in the places of those that lack.
Bytes encode_branch(BytesView references, BytesView value);
Bytes reference_to(BytesView node);
/// Nothing where the reference is the node itself.
std::optional<Hash> hash_in(BytesView reference);

/// A leaf or an extension has a path, a branch has children. An extension leads to the reference `next`.
struct DecodedNode {
  Bytes path{};
  Bytes value{};
  Bytes next{};
  std::optional<std::array<Bytes, 16>> children{};  // references, empty where there is none
};
DecodedNode decode_node(BytesView node);

/// `Value` has `Bytes encode() const`, which is called when the root is asked for and not before, and for tries over a
/// store `static Value decode(BytesView, const HashStore*)`. Where it has `write(emit)`, that writes what belongs to
/// it.
template <class Value>
class Trie {
 public:
  Trie() = default;
  /// The trie with this root, whose nodes are in the store. The store must outlive it and its copies.
  Trie(const HashStore* store, const Hash& root) : store_(store) {
    if (root != empty_trie_root) root_ = unloaded("\xa0" + Bytes(root.view()));
  }

  const Value* find(BytesView key) const {
    const Bytes nibbles = to_nibbles(key);
    BytesView rest = nibbles;
    Node* node = root_.get();
    while (node != nullptr) {
      load(*node);
      if (!rest.starts_with(node->path)) return nullptr;
      rest.remove_prefix(node->path.size());
      if (rest.empty()) return node->value ? &*node->value : nullptr;
      if (!node->children) return nullptr;
      node = (*node->children)[static_cast<uint8_t>(rest[0])].get();
      rest.remove_prefix(1);
    }
    return nullptr;
  }
  void set(BytesView key, Value value) { set(root_, to_nibbles(key), std::move(value)); }
  void erase(BytesView key) { erase(root_, to_nibbles(key)); }

  bool empty() const { return root_ == nullptr; }
  /// Of what has changed since it was last asked for, only that is hashed anew.
  Hash root() const {
    if (!root_) return empty_trie_root;
    refer<false>(*root_, [](const Hash&, BytesView) {});
    return hash_in(root_->reference).value_or(keccak256(root_->reference));
  }
  /// The nodes on the way from the root to the key, or to where it would be, but for those that lie within others. With
  /// the root they prove the key's value or its absence.
  std::vector<Bytes> proof(BytesView key) const {
    std::vector<Bytes> nodes;
    root();
    const Bytes nibbles = to_nibbles(key);
    BytesView rest = nibbles;
    for (Node* node = root_.get(); node != nullptr;) {
      load(*node);
      const bool passes = rest.starts_with(node->path);
      for (const Bytes& bytes : encode(*node)) {
        if (nodes.empty() || bytes.size() >= 32) nodes.push_back(bytes);
        if (!passes) return nodes;
      }
      rest.remove_prefix(node->path.size());
      if (rest.empty() || !node->children) return nodes;
      node = (*node->children)[static_cast<uint8_t>(rest[0])].get();
      rest.remove_prefix(1);
    }
    return nodes;
  }
  /// Calls visit(key, value) in the order of keys until it says no; then returns false. The nodes that it reads stay in
  /// memory.
  template <class Visit>
  bool each(Visit visit) const {
    Bytes nibbles;
    return !root_ || each(*root_, nibbles, visit);
  }
  /// Calls emit(hash, bytes) for everything that a store needs beside what it has, which is what was written before.
  template <class Emit>
  void write(Emit emit) const {
    if (!root_) return;
    refer<true>(*root_, emit);
    if (!hash_in(root_->reference)) emit(keccak256(root_->reference), root_->reference);
  }

 private:
  struct Node;
  using NodePointer = std::shared_ptr<Node>;
  using Children = std::array<NodePointer, 16>;
  /// What the specification calls leaf, extension and branch in one: a path that all keys below share, then a value, or
  /// children, or both.
  struct Node {
    Bytes path{};
    std::optional<Value> value{};
    std::unique_ptr<Children> children{};
    Bytes reference{};   // to this node; empty: not known
    bool loaded = true;  // else only its reference is known
    bool stored = false;
  };

  static NodePointer unloaded(Bytes reference) {
    return std::make_shared<Node>(Node{.reference = std::move(reference), .loaded = false, .stored = true});
  }
  Bytes read(BytesView reference) const {
    const std::optional<Hash> hash = hash_in(reference);
    return hash ? store_->load(*hash) : Bytes(reference);
  }
  void load(Node& node) const {
    if (node.loaded) return;
    DecodedNode decoded = decode_node(read(node.reference));
    node.path = decoded.path;
    if (!decoded.next.empty()) decoded = decode_node(read(decoded.next));
    if (!decoded.value.empty()) node.value = Value::decode(decoded.value, store_);
    if (decoded.children) {
      node.children = std::make_unique<Children>();
      for (size_t i = 0; i < 16; ++i) {
        if (!(*decoded.children)[i].empty()) (*node.children)[i] = unloaded(std::move((*decoded.children)[i]));
      }
    }
    node.loaded = true;
  }

  /// The node behind the pointer, to be changed: copied where others share it.
  Node& own(NodePointer& node) const {
    load(*node);
    if (node.use_count() > 1) {
      auto copy = std::make_shared<Node>(Node{.path = node->path, .value = node->value});
      if (node->children) copy->children = std::make_unique<Children>(*node->children);
      node = std::move(copy);
    }
    node->reference.clear();
    node->stored = false;
    return *node;
  }

  template <class Visit>
  bool each(Node& node, Bytes& nibbles, Visit& visit) const {
    load(node);
    const size_t above = nibbles.size();
    nibbles += node.path;
    bool goes_on = !node.value || visit(from_nibbles(nibbles), *node.value);
    for (size_t i = 0; i < 16 && goes_on && node.children; ++i) {
      if (!(*node.children)[i]) continue;
      nibbles.push_back(static_cast<char>(i));
      goes_on = each(*(*node.children)[i], nibbles, visit);
      nibbles.pop_back();
    }
    nibbles.resize(above);
    return goes_on;
  }

  void set(NodePointer& place, BytesView key, Value value) {
    if (!place) {
      place = std::make_shared<Node>(Node{.path = Bytes(key), .value = std::move(value)});
      return;
    }
    Node* node = &own(place);
    const size_t common = std::ranges::mismatch(node->path, key).in1 - node->path.begin();
    if (common < node->path.size()) {  // the node goes below a new one, which has what the keys share
      auto above = std::make_shared<Node>(Node{.path = node->path.substr(0, common)});
      above->children = std::make_unique<Children>();
      const auto nibble = static_cast<uint8_t>(node->path[common]);
      node->path.erase(0, common + 1);
      (*above->children)[nibble] = std::move(place);
      place = std::move(above);
      node = place.get();
    }
    key.remove_prefix(common);
    if (key.empty()) {
      node->value = std::move(value);
      return;
    }
    if (!node->children) node->children = std::make_unique<Children>();
    set((*node->children)[static_cast<uint8_t>(key[0])], key.substr(1), std::move(value));
  }

  void erase(NodePointer& place, BytesView key) {
    if (!place) return;
    Node& node = own(place);
    if (!key.starts_with(node.path)) return;
    key.remove_prefix(node.path.size());
    if (key.empty()) {
      node.value.reset();
    } else if (node.children) {
      erase((*node.children)[static_cast<uint8_t>(key[0])], key.substr(1));
    }
    shrink(place);
  }

  /// A node without value needs at least two children.
  void shrink(NodePointer& place) {
    Node& node = *place;
    const auto count = node.children ? 16 - std::ranges::count(*node.children, nullptr) : 0;
    if (count == 0) node.children.reset();
    if (node.value || count > 1) return;
    if (count == 0) return place.reset();
    const auto only = std::ranges::find_if(*node.children, [](const NodePointer& child) { return child != nullptr; });
    NodePointer child = std::move(*only);
    Bytes path = node.path;
    path.push_back(static_cast<char>(only - node.children->begin()));
    own(child).path.insert(0, path);
    place = std::move(child);
  }

  /// As the specification has it: a leaf, a branch, or an extension and then its branch. The children's references are
  /// known.
  static std::vector<Bytes> encode(const Node& node) {
    const Bytes value = node.value ? node.value->encode() : Bytes{};
    if (!node.children) return {encode_leaf(node.path, value)};
    Bytes references;
    for (const NodePointer& child : *node.children) references += child ? child->reference : Bytes(1, '\x80');
    Bytes branch = encode_branch(references, value);
    if (node.path.empty()) return {std::move(branch)};
    Bytes extension = encode_extension(node.path, reference_to(branch));
    return {std::move(extension), std::move(branch)};
  }

  /// Finds out the node's reference, and all below it. When writing, goes on where a reference is known and not stored.
  template <bool writing, class Emit>
  static void refer(Node& node, Emit emit) {
    if (writing ? node.stored : !node.reference.empty()) return;
    if constexpr (writing && requires(const Value& value) { value.write(emit); }) {
      if (node.value) node.value->write(emit);
    }
    if (node.children) {
      for (const NodePointer& child : *node.children) {
        if (child) refer<writing>(*child, emit);
      }
    }
    const std::vector<Bytes> encoded = encode(node);
    node.reference = reference_to(encoded[0]);
    node.stored = writing;
    if constexpr (writing) {
      for (const Bytes& bytes : encoded) {
        if (const std::optional<Hash> hash = hash_in(reference_to(bytes))) emit(*hash, bytes);
      }
    }
  }

  const HashStore* store_ = nullptr;
  NodePointer root_;
};

}  // namespace asterism::ledgers
