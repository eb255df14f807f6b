// The message selectors of JMS: conditions in a part of SQL-92 about a message's properties and headers. Pure.
// Replicas evaluate them, so another result for any input needs a feature level.
#pragma once

#include <variant>

#include "services/queues/message/message.h"

namespace asterism::queues {

class Selector {
 public:
  static constexpr size_t bytes_max = 4096, depth_max = 64, pattern_bytes_max = 255;

  /// Errors: invalid_argument, which says where.
  static Result<Selector> parse(BytesView text);
  /// False also where the condition is unknown.
  bool matches(const Message& message) const;

  /// Unknown, or one of the types that JMS compares.
  using Value = std::variant<std::monostate, bool, int64_t, double, Bytes>;
  struct Node {
    // clang-format off
    enum class Kind : uint8_t {
      literal, identifier, logical_not, logical_and, logical_or, is_null, like,
      equal, unequal, less, less_or_equal, greater, greater_or_equal, add, subtract, multiply, divide, remainder
    };
    // clang-format on
    Kind kind = Kind::literal;
    size_t left = 0, right = 0;  // earlier nodes
    Value value{};               // of a literal; the name of an identifier; the pattern of LIKE, see like()
  };

 private:
  std::vector<Node> nodes_;  // the last one is the condition
  bool converts_texts_ = false;
};

/// A text as a literal of a selector.
Bytes selector_literal(BytesView text);

}  // namespace asterism::queues
