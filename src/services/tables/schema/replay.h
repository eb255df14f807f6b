// What the schema's commands did at the feature levels of earlier releases. A node that replays the metadata log must
// reach the same schema as the nodes that applied those entries then. Only Schema::apply() calls these functions.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

namespace pb {
class SchemaCommand;
}

namespace replay {

/// Refuses a command that the cluster's level did not allow yet. Errors: those of ClusterState::check_active.
Status check_replayed(const pb::SchemaCommand& command, const Schema& schema);
/// Whether ALTER KEYSPACE takes the replicas away at once from the members in SchemaCommand.down.
bool abandons_down_members(FeatureLevel level);

}  // namespace replay
}  // namespace asterism::tables
