// Takes a lost side of a stretched cluster out, and brings it back (docs/internals/stretched-clusters.md).
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

/// Proposes StretchJudge's steps while the member leads the metadata log, and never returns. It costs nothing in a
/// cluster that is not stretched. `has_all_copies`: whether the data outside groups is on both sides.
Task<void> keep_stretch(Member& member, Duration reinforce_after, std::function<Task<bool>()> has_all_copies);

}  // namespace asterism
