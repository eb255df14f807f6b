// The part of a step that changes tables. Pure.
#pragma once

#include "services/streams/flow/step.h"

namespace asterism::streams {

/// Takes the order's writes in turn until the step is large, and returns their outcomes. With `refusal`, that is the
/// outcome of each. A write that had an outcome before changes nothing. Errors: those of StepState::pass().
SqlResult<std::vector<SqlStatus>> take_writes(const StepOrder& order, const std::optional<SqlError>& refusal,
                                              StepState& state);

}  // namespace asterism::streams
