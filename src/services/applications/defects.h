// Planted bugs of applications: see engine/base/defects.h.
#pragma once

#include "front/groups/split_defects.h"

namespace asterism::applications::defect {

/// An instance goes on after its lease has expired.
inline constexpr Defect run_without_lease{"run_without_lease"};
/// An application is given to another node before its lease has expired.
inline constexpr Defect take_over_early{"take_over_early"};
/// A change of state is acknowledged before it is committed.
inline constexpr Defect save_in_background{"save_in_background"};
/// A removed application's state is kept for the next one of its name.
inline constexpr Defect keep_removed_state{"keep_removed_state"};
/// A new version without `upgrade` is loaded without a call of its `init`.
inline constexpr Defect upgrade_without_init{"upgrade_without_init"};
/// A node keeps its objects when another has claimed their group, which takes writes of any epoch.
inline constexpr Defect keep_claimed_objects{"keep_claimed_objects"};
/// A call of an object is sent again although it may have taken effect.
inline constexpr Defect resend_object_calls{"resend_object_calls"};
/// A change of an object is acknowledged before it is committed.
inline constexpr Defect save_objects_in_background{"save_objects_in_background"};
/// A timer is removed although its handler has failed.
inline constexpr Defect drop_failed_timers{"drop_failed_timers"};

inline constexpr Defect all[] = {run_without_lease,    take_over_early,
                                 save_in_background,   keep_removed_state,
                                 upgrade_without_init, keep_claimed_objects,
                                 resend_object_calls,  save_objects_in_background,
                                 drop_failed_timers,   asterism::defect::split_running_objects};

}  // namespace asterism::applications::defect
