// What the catalog needs to apply old entries of the metadata log with their original outcome.
#pragma once

#include "engine/cluster/cluster_state.h"

namespace asterism::streams::replay {

/// Refuses a command that was logged before the cluster had this section.
inline Status check_replayed(const ClusterState& cluster) {
  constexpr FeatureLevel catalog_level = 14;
  return cluster.check_active(catalog_level);
}

}  // namespace asterism::streams::replay
