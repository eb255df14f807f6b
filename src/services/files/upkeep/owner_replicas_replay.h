// What OwnerReplicas needs to apply old entries of the metadata log with their original outcome.
#pragma once

#include "engine/cluster/cluster_state.h"

namespace asterism::files::replay {

/// Refuses a command that was logged before the cluster had this section.
inline Status check_replayed(const ClusterState& cluster) {
  constexpr FeatureLevel owner_replicas_level = 19;
  return cluster.check_active(owner_replicas_level);
}

}  // namespace asterism::files::replay
