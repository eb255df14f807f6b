// A step that shows what each operator yields.
#pragma once

#include <functional>

#include "services/streams/dataflow/dataflow.h"

namespace asterism::streams {

struct Observation {
  uint32_t place = 0;
  std::span<const Change> changes{};
  bool has_spilled = false;  // so `changes` lacks some
  bool has_ended = false;
};
using Observer = std::function<void(const Observation&)>;

/// As run_step(). The observer may be empty.
SqlResult<StepOutput> run_observed_step(const Plan& plan, std::span<const StepInput> inputs, bool is_first,
                                        OrderedMap& state, const StepLimits& limits, const Observer& observer);

}  // namespace asterism::streams
