#include "engine/cluster/replay.h"

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/metadata.pb.h"

namespace asterism::cluster_replay {

constexpr FeatureLevel settings_level = 2, datacenters_level = 19;

static FeatureLevel level_of_setting(std::string_view name) {
  const bool is_later = name == "clock_tolerance_seconds" || name == "step_aside" || name == "names_in_metrics" ||
                        name == "strict_access";
  return is_later ? 18 : settings_level;
}

static FeatureLevel level_of_command(const meta::ClusterCommand& command) {
  using enum meta::ClusterCommand::CommandCase;
  switch (command.command_case()) {
    case kSet:
      return level_of_setting(command.set().name());
    case kMoveTokens:
      return 2;
    case kLed:
    case kMoved:
      return 5;
    case kGiveUp:
      return 8;
    case kPlaceGroups:
      return 14;
    case kChangeMembers:
      return 16;
    case kSetStretch:
    case kSetHome:
      return datacenters_level;
    default:
      return initial_level;
  }
}

MemberRules rules_at(FeatureLevel level) {
  return {.has_late_votes = level >= 9,
          .passes_over_dead = level >= 9,
          .spreads_groups = level >= 10,
          .evens_out_leaders = level >= 13,
          .has_machines = level >= 16,
          .fills_replicas = level >= 17,
          .spares_heavy_groups = level >= 19};
}

Status check_command(const ClusterState& cluster, const meta::ClusterCommand& command) {
  return cluster.check_active(level_of_command(command));
}

Status check_witness(const ClusterState& cluster) { return cluster.check_active(datacenters_level); }

bool lists_setting(std::string_view name, FeatureLevel level) {
  return level_of_setting(name) <= std::max(level, settings_level);
}

}  // namespace asterism::cluster_replay
