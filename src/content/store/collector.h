// Removes blocks that nothing holds, and the packs that they leave empty.
#pragma once

#include "content/store/store.h"

namespace asterism::content {

/// One portion. Returns the hashes of the blocks that it has removed; none when all is done, and the empty packs are
/// removed too. Blocks stay that were added, or whose last pin went, at that time or later, or since a request began
/// that still adds. Errors: those of Store and of FileAccess.
Task<Result<std::vector<Multihash>>> collect_some(Store& store, WallTime touched_before = {INT64_MAX});

/// Runs for ever: while this node leads the group, it collects what has been unused for so long.
Task<void> collect_in_background(Store& store, Duration kept);

}  // namespace asterism::content
