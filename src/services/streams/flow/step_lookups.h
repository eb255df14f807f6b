// Delays a view's events while the rows that they look up are incomplete, or are not from a single moment. Pure.
//
// Events wait in order under layout::waiting(). A stored value has the input's number as a varint, and a row list.
#pragma once

#include "services/streams/flow/step.h"

namespace asterism::streams {

inline bool has_waiting_events(const proto::Progress& progress) {
  return progress.waiting_first() < progress.waiting_end();
}

/// Stores the wave's events and removes them from `inputs`, unless the view can do their lookups now.
Status hold_events(StepState& state, StepState::Stored& view, std::span<StepInput> inputs);
/// Passes waiting events through the views that can look them up now. Errors: as StepState::pass().
SqlStatus release_events(const StepOrder& order, StepState& state);

}  // namespace asterism::streams
