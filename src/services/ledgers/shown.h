// Shortens what error messages quote.
#pragma once

#include "engine/base/utf8.h"

namespace asterism::ledgers {

inline constexpr size_t shown_bytes_max = 100;

/// Of a long text the beginning, cut between two characters, with "..." behind it.
inline std::string shown(BytesView text, size_t bytes_max = shown_bytes_max) {
  const BytesView beginning = cut_utf8(text, bytes_max);
  return beginning.size() == text.size() ? std::string(text) : std::string(beginning) + "...";
}

}  // namespace asterism::ledgers
