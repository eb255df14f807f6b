// The form in which an index compares texts, whatever the machine's locale is.
#pragma once

#include <compare>

#include "engine/base/bytes.h"

namespace asterism::tables {

/// Stored entries depend on these mappings: they must not change. Unicode keeps them for all characters that it has
/// assigned.
struct TextAnalysis {
  bool ignores_case = false;    // lower case, and the plain sigma for the final one
  bool normalizes = false;      // Unicode's form C
  bool folds_to_ascii = false;  // each character that has an equivalent in ASCII

  bool changes_text() const { return ignores_case || normalizes || folds_to_ascii; }
  /// Bytes that are not UTF-8 stay.
  Bytes apply(BytesView text) const;
  auto operator<=>(const TextAnalysis&) const = default;
};

}  // namespace asterism::tables
