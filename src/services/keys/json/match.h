// Finds the values that a path names. Pure.
#pragma once

#include <span>

#include "services/keys/json/path.h"

namespace asterism::keys::documents {

struct Match {
  /// Valid until a value that contains it is changed. So the deepest matches are changed first.
  Value* value = nullptr;
  size_t depth = 0;
};
using Matches = std::vector<Match>;

/// In the order of the path's selectors and of the document. A value may match several times. Errors: those of the
/// budget.
Result<Matches> match(std::span<const Step> steps, Value& root, Budget& budget);

}  // namespace asterism::keys::documents
