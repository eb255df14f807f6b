#include "services/content/ipld/node.h"

#include <algorithm>
#include <cmath>

#include "engine/base/assert.h"
#include "engine/base/parse_as.h"

namespace asterism::content {

Node::Node() = default;
Node::Node(Kind kind) : kind_(kind) {}
Node::Node(const Node& other) = default;
Node::Node(Node&& other) noexcept = default;
Node& Node::operator=(const Node& other) = default;
Node& Node::operator=(Node&& other) noexcept = default;
Node::~Node() = default;

bool Node::operator==(const Node& other) const = default;

Node Node::boolean(bool value) {
  Node node(Kind::boolean);
  node.value_.emplace<bool>(value);
  return node;
}

Node Node::integer(int64_t value) {
  if (value >= 0) return unsigned_integer(static_cast<uint64_t>(value));
  Node node(Kind::integer);
  node.value_.emplace<int64_t>(value);
  return node;
}

Node Node::unsigned_integer(uint64_t value) {
  Node node(Kind::integer);
  node.value_.emplace<uint64_t>(value);
  return node;
}

Node Node::floating(double value) {
  ASSERT(std::isfinite(value));
  Node node(Kind::floating);
  node.value_.emplace<double>(value);
  return node;
}

Node Node::string(std::string value) {
  Node node(Kind::string);
  node.value_.emplace<std::string>(std::move(value));
  return node;
}

Node Node::bytes(Bytes value) {
  Node node(Kind::bytes);
  node.value_.emplace<std::string>(std::move(value));
  return node;
}

Node Node::link(Cid value) {
  Node node(Kind::link);
  node.value_.emplace<Cid>(std::move(value));
  return node;
}

Node Node::list(List values) {
  Node node(Kind::list);
  node.value_.emplace<List>(std::move(values));
  return node;
}

Node Node::map(Map fields) {
  Node node(Kind::map);
  node.value_.emplace<Map>(std::move(fields));
  return node;
}

std::optional<bool> Node::as_boolean() const {
  return kind_ == Kind::boolean ? std::optional(std::get<bool>(value_)) : std::nullopt;
}

std::optional<int64_t> Node::as_integer() const {
  if (const auto* negative = std::get_if<int64_t>(&value_)) return *negative;
  const std::optional<uint64_t> value = as_unsigned();
  if (!value || *value > INT64_MAX) return std::nullopt;
  return static_cast<int64_t>(*value);
}

std::optional<uint64_t> Node::as_unsigned() const {
  const auto* value = std::get_if<uint64_t>(&value_);
  return value != nullptr ? std::optional(*value) : std::nullopt;
}

std::optional<double> Node::as_floating() const {
  return kind_ == Kind::floating ? std::optional(std::get<double>(value_)) : std::nullopt;
}

const std::string* Node::as_string() const {
  return kind_ == Kind::string ? std::get_if<std::string>(&value_) : nullptr;
}
const Bytes* Node::as_bytes() const { return kind_ == Kind::bytes ? std::get_if<std::string>(&value_) : nullptr; }
const Cid* Node::as_link() const { return std::get_if<Cid>(&value_); }
const Node::List* Node::as_list() const { return std::get_if<List>(&value_); }
const Node::Map* Node::as_map() const { return std::get_if<Map>(&value_); }

const Node* Node::find(std::string_view segment) const {
  if (const Map* fields = as_map()) {
    for (const Field& field : *fields)
      if (field.key == segment) return &field.value;
    return nullptr;
  }
  const List* values = as_list();
  const auto index = parse_as<size_t>(segment);
  return values != nullptr && index && *index < values->size() ? &(*values)[*index] : nullptr;
}

const Node& Node::operator[](std::string_view segment) const {
  static const Node absent;
  const Node* found = find(segment);
  return found != nullptr ? *found : absent;
}

std::vector<const Node::Field*> ordered_fields(const Node::Map& map, KeyOrder order) {
  std::vector<const Node::Field*> fields;
  fields.reserve(map.size());
  for (const Node::Field& field : map) fields.push_back(&field);
  if (order == KeyOrder::unchanged) return fields;
  std::sort(fields.begin(), fields.end(), [order](const Node::Field* left, const Node::Field* right) {
    const bool length_decides = order == KeyOrder::by_length_then_bytes && left->key.size() != right->key.size();
    return length_decides ? left->key.size() < right->key.size() : left->key < right->key;
  });
  return fields;
}

}  // namespace asterism::content
