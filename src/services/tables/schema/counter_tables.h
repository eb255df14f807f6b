// Rules for the definitions of tables with counters. Errors have Cassandra's texts.
#pragma once

#include "services/tables/schema/schema.h"

namespace asterism::tables {

inline constexpr FeatureLevel counters_feature_level = 11;

/// Of a new table. Errors: invalid_argument; unsupported below counters_feature_level.
Status check_counters(const Table& table, const ClusterState& cluster);
/// Errors: invalid_argument.
Status check_counters(const Table& table, const AlterTableCommand& alter);

}  // namespace asterism::tables
