// How group sets and the groups of services apply entries that were proposed below today's feature level.
#pragma once

#include <string_view>
#include <utility>

#include "engine/cluster/cluster_state.h"

namespace asterism::group_replay {

/// The level below which the metadata log refused to create a group of this section.
constexpr FeatureLevel first_level_of(std::string_view section) {
  constexpr std::pair<std::string_view, FeatureLevel> levels[] = {
      {"applications", 8}, {"jobs", 8},     {"swarms", 8},  {"transactions", 12}, {"objects", 13},
      {"queues", 13},      {"flows", 14},   {"redis", 14},  {"zookeeper", 14},    {"content", 15},
      {"databases", 18},   {"schemas", 18}, {"buckets", 19}};
  for (const auto& [name, level] : levels)
    if (name == section) return level;
  return 5;
}

/// Errors: unsupported below first_level_of(section).
inline Status check_section(const ClusterState& cluster, std::string_view section) {
  return cluster.check_active(first_level_of(section));
}

/// Whether a ServiceGroup that does not exist yet is left out of the metadata's snapshots.
constexpr bool omits_unused_group(std::string_view section) { return first_level_of(section) >= 18; }

/// Entries without a stamp were proposed at level 17 or below, and all have the same rules.
constexpr FeatureLevel level_of_entry(FeatureLevel stamp) { return std::max<FeatureLevel>(stamp, 17); }

}  // namespace asterism::group_replay
