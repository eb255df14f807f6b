// The IPLD data model: what a block of any codec means. Pure.
//
//   const Node commit = Node::map({{"tree", Node::link(tree)}, {"message", Node::string("first")}});
//   if (const Cid* tree = commit["tree"].as_link()) …
#pragma once

#include <variant>
#include <vector>

#include "services/content/ipld/cid.h"

namespace asterism::content {

class Node {
 public:
  /// Decoders refuse more with too_large. A value takes about 64 bytes of memory.
  static constexpr size_t depth_max = 128, values_max = 1 << 20;

  enum class Kind : uint8_t { null, boolean, integer, floating, string, bytes, link, list, map };
  struct Field;
  using List = std::vector<Node>;
  /// In the order in which it was built or decoded. Keys are distinct.
  using Map = std::vector<Field>;

  /// Null. The special members are not inline, to save time in the build.
  Node();
  Node(const Node& other);
  Node(Node&& other) noexcept;
  Node& operator=(const Node& other);
  Node& operator=(Node&& other) noexcept;
  ~Node();

  static Node boolean(bool value);
  static Node integer(int64_t value);
  static Node unsigned_integer(uint64_t value);
  /// The value is finite.
  static Node floating(double value);
  static Node string(std::string value);
  static Node bytes(Bytes value);
  static Node link(Cid value);
  static Node list(List values);
  static Node map(Map fields);

  Kind kind() const { return kind_; }
  bool is_null() const { return kind_ == Kind::null; }

  /// Each yields nothing if the node is of another kind, or if the number does not fit.
  std::optional<bool> as_boolean() const;
  std::optional<int64_t> as_integer() const;
  std::optional<uint64_t> as_unsigned() const;
  std::optional<double> as_floating() const;
  const std::string* as_string() const;
  const Bytes* as_bytes() const;
  const Cid* as_link() const;
  const List* as_list() const;
  const Map* as_map() const;

  /// The value of a map's key, or a list's element by its decimal index; nullptr if there is none. Linear in a map.
  const Node* find(std::string_view segment) const;
  /// As find(), with a null node if there is none.
  const Node& operator[](std::string_view segment) const;

  /// Maps are equal only if their keys have the same order.
  bool operator==(const Node& other) const;

 private:
  explicit Node(Kind kind);

  Kind kind_ = Kind::null;
  std::variant<bool, int64_t, uint64_t, double, std::string, Cid, List, Map> value_;  // int64_t: only if negative
};

struct Node::Field {
  std::string key;
  Node value;

  bool operator==(const Field&) const = default;
};

enum class KeyOrder : uint8_t { unchanged, by_bytes, by_length_then_bytes };
std::vector<const Node::Field*> ordered_fields(const Node::Map& map, KeyOrder order);

}  // namespace asterism::content
