// The inputs of a plan's lookup joins (op::Join::looks_up).
#pragma once

#include "services/streams/dataflow/plan.h"

namespace asterism::streams {

/// Both vectors are indexed like Plan::inputs, and are empty if the plan has no lookup.
struct LookupInputs {
  std::vector<bool> has_events{};    // the input's rows reach a lookup's left side, and not through a right side
  std::vector<bool> is_looked_up{};  // the input's rows reach a lookup's right side

  bool empty() const { return has_events.empty(); }
};
LookupInputs lookup_inputs_of(const Plan& plan);

/// Returns why a view cannot have the plan's lookups, or an empty string if it can.
std::string_view obstacle_to_lookups(const Plan& plan);

}  // namespace asterism::streams
