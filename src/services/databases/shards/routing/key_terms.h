// Constants and parameters that a statement gives as keys. Pure.
#pragma once

#include "services/databases/shards/routing/key_hash.h"
#include "services/databases/shards/routing/requests.h"
#include "services/databases/shards/routing/syntax.h"

namespace asterism::databases::shards {

/// The values of one execution.
struct Arguments {
  std::span<const Parameter> parameters{};
  std::span<const uint32_t> types{};  // may be fewer than the parameters
};

struct KeyTerm {
  KeyKind kind = KeyKind::integer;
  size_t parameter = 0;  // the parameter's number, from 1; 0: a constant
  KeyHash hash = 0;      // the constant's hash
  std::string text{};    // the constant's text

  /// Returns none unless the expression is a parameter, or a constant of that kind.
  static std::optional<KeyTerm> of(Node expression, KeyKind kind);
  /// Returns none if the parameter is not a value of the key's kind.
  std::optional<KeyHash> hash_with(const Arguments& arguments) const;
  /// Formats the key for display. hash_with() must accept the arguments.
  std::string text_with(const Arguments& arguments) const;
};

}  // namespace asterism::databases::shards
