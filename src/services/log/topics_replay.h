// What the section "log" must do alike when it replays the metadata log of an earlier release.
#pragma once

#include "engine/cluster/cluster_state.h"
#include "services/log/topics.pb.h"

namespace asterism::log::replay {

/// Refuses a command that was refused at the cluster's level when it was first applied. Errors: unsupported.
inline Status check_command(const proto::Command& command, const ClusterState& cluster) {
  constexpr FeatureLevel topics_level = 5, assignments_level = 12, copies_and_group_settings_level = 18;
  TRY_STATUS(cluster.check_active(topics_level));
  if (command.has_reassign() || command.has_set_throttles()) return cluster.check_active(assignments_level);
  if (command.has_raise_copies() || command.has_keep_copies() || command.has_configure_group())
    return cluster.check_active(copies_and_group_settings_level);
  return {};
}

}  // namespace asterism::log::replay
