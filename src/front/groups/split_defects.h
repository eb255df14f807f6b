// Planted bugs of groups that split: see engine/base/defects.h. A service's descriptor lists those that its load finds.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A change to a record that was already copied does not reach the new group.
inline constexpr Defect split_without_changes{"split_without_changes"};
/// The new group gets no timers.
inline constexpr Defect split_without_timers{"split_without_timers"};
/// A group takes the commands of a node that does not know of its split.
inline constexpr Defect serve_after_split{"serve_after_split"};
/// A node resends the commands that a group refused because of its split after later commands, not before them.
inline constexpr Defect reorder_after_split{"reorder_after_split"};
/// The group that a queue moves to deletes its unacknowledged messages.
inline constexpr Defect split_without_deliveries{"split_without_deliveries"};
/// A group splits while its objects run.
inline constexpr Defect split_running_objects{"split_running_objects"};

inline constexpr Defect of_splits[] = {split_without_changes, split_without_timers,     serve_after_split,
                                       reorder_after_split,   split_without_deliveries, split_running_objects};

}  // namespace asterism::defect
