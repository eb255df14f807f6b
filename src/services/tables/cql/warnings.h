// The warnings that Cassandra sends for batches and keyspaces, with its default thresholds.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "services/tables/replica/table_service.h"

namespace asterism::cql {

inline constexpr size_t batch_warning_bytes = 5 << 10;
inline constexpr size_t unlogged_batch_warning_partitions = 10;

/// `mutations` has one for each partition.
std::vector<std::string> batch_warnings(std::span<const tables::TableMutation> mutations, bool logged);

/// Warns where the keyspace wants more replicas than there are nodes.
std::vector<std::string> replication_warnings(const tables::Keyspace& keyspace, const ClusterState& cluster);

/// A read that passes more tombstones for one page gets tombstone_warning().
inline constexpr uint64_t tombstone_warn_threshold = 1000;
std::string tombstone_warning(const tables::Table& table, uint64_t live_rows, uint64_t tombstones);

}  // namespace asterism::cql
