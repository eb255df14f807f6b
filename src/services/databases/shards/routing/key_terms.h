// Constants and parameters that a statement gives as keys. Pure.
#pragma once

#include "services/databases/shards/routing/key_hash.h"
#include "services/databases/shards/routing/requests.h"
#include "services/databases/shards/routing/syntax.h"

namespace asterism::databases::shards {

/// The values of one execution.
struct Arguments {
  std::span<const Parameter> parameters{};
  std::span<const uint32_t> types{};  // may be fewer
};

struct KeyTerm {
  KeyKind kind = KeyKind::integer;
  size_t parameter = 0;  // from 1 on; 0: a constant
  KeyHash hash = 0;      // of the constant
  std::string text{};    // likewise

  /// None for any other expression, and for a value of another kind.
  static std::optional<KeyTerm> of(Node expression, KeyKind kind);
  /// None if the parameter is no value of the key's kind.
  std::optional<KeyHash> hash_with(const Arguments& arguments) const;
  /// For people. The key has a hash.
  std::string text_with(const Arguments& arguments) const;
};

}  // namespace asterism::databases::shards
