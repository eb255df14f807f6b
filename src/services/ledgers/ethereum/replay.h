// What the commands of earlier releases did. Every replica must give a command the same outcome and store the same
// bytes, whenever it applies it. The argument is Command::level, which the oldest commands lack.
#pragma once

#include <optional>

#include "engine/cluster/feature_level.h"

namespace asterism::ledgers::replay {

/// Automatic mining takes all waiting transactions whose turn has come, also when it is switched on. Otherwise it adds
/// one block at most, after a transaction that was mined at once.
constexpr bool mines_all_ready(std::optional<FeatureLevel> level) { return level.has_value(); }

/// A filter is evicted only if filters_max are installed. Otherwise each new one evicts the one filters_max before it.
constexpr bool evicts_only_when_full(std::optional<FeatureLevel> level) { return level.has_value(); }

/// Configure's `time` and `later_by_s` move the next block also while an interval of timestamps is set.
constexpr bool jumps_in_intervals(std::optional<FeatureLevel> level) { return level.value_or(0) >= 19; }

/// A block takes the waiting transactions with the highest fees first. Otherwise it takes them as they came.
inline constexpr FeatureLevel fee_order_feature_level = 20;
constexpr bool orders_by_fees(std::optional<FeatureLevel> level) { return level >= fee_order_feature_level; }

}  // namespace asterism::ledgers::replay
