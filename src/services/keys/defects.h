// Planted bugs of Redis's part of keys: see engine/base/defects.h.
#pragma once

#include "engine/base/defects.h"

namespace asterism::keys::defect {

/// A read is answered by the node's own replica, which may be behind.
inline constexpr Defect read_own_keys{"read_own_keys"};
/// EXEC does not look at the watched keys.
inline constexpr Defect ignore_watched_keys{"ignore_watched_keys"};
/// A client that has been blocked gets an element that stays in its list.
inline constexpr Defect pop_without_log{"pop_without_log"};
/// A replica does not read its counters from the disk when it starts.
inline constexpr Defect forget_key_counts{"forget_key_counts"};

inline constexpr Defect all[] = {read_own_keys, ignore_watched_keys, pop_without_log, forget_key_counts};

}  // namespace asterism::keys::defect
