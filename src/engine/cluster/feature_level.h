// Feature levels keep nodes of two releases in agreement during a rolling upgrade (docs/internals/feature-levels.md).
//
// The cluster's active level is in the metadata log (cluster_state.h). It rises when every member supports the next
// one, and never falls. No node uses a level's features before it is active. This file also enforces the floor: no
// service runs below it, so only code that replays stored entries knows lower levels.
#pragma once

#include <algorithm>
#include <cstdint>

namespace asterism {

using FeatureLevel = uint32_t;

/// The level of the last release.
inline constexpr FeatureLevel floor_feature_level = 19;
inline constexpr FeatureLevel newest_feature_level = 20;
/// A node keeps a marker file for each active level from this one on. Every release refuses a folder with the marker
/// of the level above its own.
inline constexpr FeatureLevel first_marked_level = 2;

constexpr bool is_below_floor(FeatureLevel level) { return level < floor_feature_level; }

/// A cluster below the floor reaches it in one step.
constexpr FeatureLevel level_after(FeatureLevel level) { return std::max(level + 1, floor_feature_level); }

}  // namespace asterism
