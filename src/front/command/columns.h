// Widths for tables whose cells have any length.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

namespace asterism {

/// For each column its longest cell and a gap, and at least `widths`. All rows have the same number of cells.
inline std::vector<size_t> column_widths(const std::vector<std::vector<std::string>>& rows,
                                         std::vector<size_t> widths = {}) {
  constexpr size_t gap = 2;
  for (const std::vector<std::string>& row : rows) {
    widths.resize(row.size());
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size() + gap);
  }
  return widths;
}

}  // namespace asterism
