// Paths into a JSON document: JSONPath, which begins with $, and RedisJSON's legacy paths, which do not. Pure.
#pragma once

#include <variant>
#include <vector>

#include "services/keys/json/document.h"

namespace asterism::keys::documents {

inline constexpr size_t path_bytes_max = 64 << 10;
/// Of filters, parentheses and negations within each other.
inline constexpr size_t path_depth_max = 16;

struct Step;

/// One side of a comparison.
struct Operand {
  enum class Kind : uint8_t { literal, from_current, from_root };

  Kind kind = Kind::literal;
  Value literal;
  std::vector<Step> steps;
};

struct Filter {
  enum class Kind : uint8_t { any, all, negation, exists, equal, unequal, less, at_most, greater, at_least };

  Kind kind = Kind::any;
  /// Of `any`, `all` and `negation`.
  std::vector<Filter> parts{};
  /// One of `exists`, and two of a comparison.
  std::vector<Operand> operands{};
};

struct Wildcard {};
/// Negative bounds count from the end. The stride is positive.
struct Slice {
  int64_t from = 0, to = INT64_MAX, stride = 1;
};
/// Chooses among the children of a value. Bytes is the name of a member, and a number the index of an element.
using Selector = std::variant<Bytes, int64_t, Wildcard, Slice, Filter>;

struct Step {
  /// `..`: the selectors apply to the value and to all that it contains.
  bool descends = false;
  std::vector<Selector> selectors{};
};

struct Path {
  /// The text must outlive the path. Errors: invalid_argument, with the text of an error reply; those of the budget.
  static Result<Path> parse(BytesView text, Budget& budget);

  bool is_root() const { return steps.empty(); }
  /// It has only single names and indexes.
  bool is_definite() const;

  BytesView text;
  /// Commands then answer for one value, not with an array.
  bool is_legacy = false;
  std::vector<Step> steps{};
};

/// Whether Path::parse() gives a legacy path. "$a" is one, and names the member "$a".
bool is_legacy_path(BytesView text);

}  // namespace asterism::keys::documents
