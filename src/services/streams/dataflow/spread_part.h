// The operators of a plan that can run on the nodes that have the partitions of one of its inputs.
#pragma once

#include "services/streams/dataflow/plan.h"

namespace asterism::streams {

/// These operators keep no state, so they yield the same rows however the input is divided.
struct SpreadPart {
  /// An operator whose rows go to the flow's leader. No operator of the part reads them.
  struct Exit {
    uint32_t place = 0;
    /// The only reader of these rows, if it is an aggregate that takes partial groups instead: see partial_groups().
    std::optional<uint32_t> aggregate{};
  };

  std::vector<uint32_t> places{};  // ascending; the exits are among them
  std::vector<Exit> exits{};
};

/// Returns the input's part. If the plan has lookups, the part has only the scans, since events may have to wait.
SpreadPart spread_part_of(const Plan& plan, size_t input);

}  // namespace asterism::streams
