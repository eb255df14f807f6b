// The tree of PostgreSQL's parser. Kinds and fields are named as in libpg_query's pg_query.proto. Pure.
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <memory>
#include <vector>

#include "front/sql/tree_size.h"

namespace asterism::postgres_sql {

/// A view of a node, a list or a scalar, valid as long as the storage of its statement. What is absent reads as empty,
/// zero or false.
class Node {
 public:
  Node() = default;
  Node(const boost::json::value* value, std::string_view source);

  explicit operator bool() const { return value_ != nullptr; }
  /// "SelectStmt". Empty in a field that can hold only one kind.
  std::string_view kind() const { return kind_; }
  Node operator[](std::string_view field) const;
  /// Of a list.
  std::vector<Node> items() const;

  /// Of a string, an enum, or a node String or Float.
  std::string_view text() const;
  int64_t integer() const;
  /// Of a node A_Const, or DefElem, that holds an integer.
  int64_t integer_constant() const;
  /// Of a list of names, such as a function's.
  std::string_view last_name() const;
  /// The byte of the parsed text at which the node begins, counted from 1; 0 if the tree does not tell.
  uint32_t position() const;

  /// The name of the first field that is neither among `known` nor the node's location; empty if there is none.
  std::string_view other_field(std::initializer_list<std::string_view> known) const;
  /// For the members of an object, and with an empty name for the items of a list.
  void for_each_child(const std::function<void(std::string_view field, Node child)>& visit) const;
  /// For this node and all below it.
  void for_each_node(const std::function<void(Node)>& visit) const;

 private:
  const boost::json::value* value_ = nullptr;
  std::string_view kind_;
  std::string_view source_;  // the whole text that was parsed
};

struct ParsedStatement {
  Node root;              // absent for an empty statement
  std::string_view text;  // without the semicolon
  size_t offset = 0;      // of `text` in what was parsed
  std::shared_ptr<const void> storage;

  /// Where the node begins in `text`.
  size_t place_of(Node node) const;
};

/// Yields at least one statement. Errors: those of check_tree_size(), 22021 and 42601.
std::expected<std::vector<ParsedStatement>, SyntaxError> parse_text(std::string text);

}  // namespace asterism::postgres_sql
