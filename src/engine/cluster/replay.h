// How the section "cluster" applies entries that were proposed below today's feature level. A replica may apply an old
// entry only after the upgrade, and must reach the same state as the replicas that applied it before.
#pragma once

#include <string_view>

#include "engine/base/result.h"
#include "engine/cluster/feature_level.h"

namespace asterism {

class ClusterState;
namespace meta {
class ClusterCommand;
}

/// The defaults are today's rules.
struct MemberRules {
  /// A joiner takes its share of each scope's groups, and votes in them only once it is a member.
  bool has_late_votes = true;
  /// A change of members ends although nodes that were given up are among its targets.
  bool passes_over_dead = true;
  /// The replicas of groups are spread over datacenters first, and stay so when members change.
  bool spreads_groups = true;
  /// The groups that a change of members moves get their leaders on the members with the fewest.
  bool evens_out_leaders = true;
  /// Nodes belong to machines, and several joins share a change.
  bool has_machines = true;
  /// Shards move when the replication of their keyspace is altered. Otherwise they get the new replicas at once.
  bool fills_replicas = true;
  /// See heavy_groups.h.
  bool spares_heavy_groups = true;
};

namespace cluster_replay {

/// Every metadata log begins at this level. The founding of a stretched cluster raises it to the second one.
inline constexpr FeatureLevel initial_level = 1, stretched_founding_level = 19;

MemberRules rules_at(FeatureLevel level);

/// Errors: unsupported if the cluster's level is below that of the command.
Status check_command(const ClusterState& cluster, const meta::ClusterCommand& command);
/// The same for a command that adds or removes a witness.
Status check_witness(const ClusterState& cluster);

/// Whether a snapshot at that level lists the setting.
bool lists_setting(std::string_view name, FeatureLevel level);

}  // namespace cluster_replay
}  // namespace asterism
