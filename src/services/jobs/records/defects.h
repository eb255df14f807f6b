// Planted bugs of jobs.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// The counters of a task that ran twice are added twice.
inline constexpr Defect count_attempts_twice{"count_attempts_twice"};
/// Parts are moved into the output directory after it has its final name.
inline constexpr Defect publish_parts_singly{"publish_parts_singly"};
/// A reduce task leaves out map output that it cannot read.
inline constexpr Defect skip_unreadable_output{"skip_unreadable_output"};
/// A schedule goes on behind the input of a run that has failed.
inline constexpr Defect skip_input_of_failed_run{"skip_input_of_failed_run"};

inline constexpr Defect of_jobs[] = {count_attempts_twice, publish_parts_singly, skip_unreadable_output,
                                     skip_input_of_failed_run};

}  // namespace asterism::defect
