// Removes blocks that nothing holds, and the packs that they leave empty.
#pragma once

#include "services/content/store/store.h"

namespace asterism::content {

/// Gets each portion of the blocks that were removed. Its error ends the collection.
using TellCollected = std::function<Task<Status>(std::vector<Multihash>)>;
/// Removes all blocks that neither a pin nor a request that still adds needs, and then the sparse packs.
/// Errors: those of Store and of FileAccess.
Task<Status> collect_all(Store& store, TellCollected tell);

/// Runs for ever: while this node leads the group, it collects what has been unused for `kept`, and rewrites
/// sparse packs. Without `kept`, no block expires. `touch_wanted` runs before each collection.
Task<void> collect_in_background(Store& store, std::optional<Duration> kept,
                                 std::function<Task<Status>()> touch_wanted);

}  // namespace asterism::content
