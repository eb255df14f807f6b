// Whether a flow's views each show a single moment of their databases, and how far their clocks may advance. Pure.
//
// A view is *torn* while it has applied only part of a transaction, or reads a view that is being filled again. That
// state ends by itself, and readers wait it out. A view is *inexact* while it is compared with a table, or while its
// inputs are at different positions of one log. Readers then get a warning. In both states its sink gets nothing.
#pragma once

#include "services/streams/flow/step.h"

namespace asterism::streams {

inline bool is_exact(const proto::Progress& progress) { return !progress.is_torn() && !progress.is_inexact(); }

/// Sets Progress.is_torn and is_inexact.
void note_exactness(const StepOrder& order, StepState& state);
/// Sets Stored::now. The now() of a filled view does not pass the time up to which it has its sources' changes.
void set_clocks(const StepOrder& order, StepState& state);

}  // namespace asterism::streams
