// The part of a step that empties a view whose query was replaced. Pure.
//
// The step retracts the view's rows and deletes the old plan's state, page by page. Then the view is filled like a new
// one. Meanwhile its output is held, as is that of the views that read it, so rows common to both queries cancel out.
#pragma once

#include "services/streams/flow/step.h"

namespace asterism::streams {

/// If `progress` belongs to another revision than the view, and so does not fit its plan, resets it to the start of the
/// clearing. Call this before any other use of the progress.
void fit_to_revision(const Entry& view, proto::Progress& progress);
/// Clears one page of each replaced view. Call it after the scans of stored rows. Errors: as StepState::pass().
SqlStatus clear_revised(const StepOrder& order, StepState& state);

}  // namespace asterism::streams
