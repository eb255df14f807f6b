// Runs a step of a plan, and shows each operator's output to an observer.
#pragma once

#include <functional>

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

struct Observation {
  uint32_t place = 0;
  std::span<const Change> changes{};
  bool has_spilled = false;  // some output went to a file, and is missing from `changes`
  bool has_ended = false;
};
using Observer = std::function<void(const Observation&)>;

/// Like run_step(), but calls the observer, which may be empty.
SqlResult<StepOutput> run_observed_step(const Plan& plan, std::span<const StepInput> inputs, bool is_first,
                                        OrderedMap& state, const StepLimits& limits, const Observer& observer);

}  // namespace asterism::streams
