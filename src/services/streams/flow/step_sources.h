// The part of a step that reads sources, fills new views and deletes dropped relations. Pure.
#pragma once

#include "services/streams/flow/step.h"

namespace asterism::streams {

/// It takes as much of the order's pages as a step has room for, and something of each kind of work. Errors: those of
/// StepState::pass().
SqlStatus read_sources(const StepOrder& order, StepState& state);

}  // namespace asterism::streams
