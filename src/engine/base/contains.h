// std::ranges::contains, which Debian 12's standard library lacks.
#pragma once

#include <algorithm>
#include <functional>

namespace asterism {

template <class Range, class Wanted, class Projection = std::identity>
bool contains(const Range& range, const Wanted& wanted, Projection projection = {}) {
  return std::ranges::find(range, wanted, projection) != std::ranges::end(range);
}

}  // namespace asterism
