#include "messaging/kafka/api.h"

#include <algorithm>
#include <array>

namespace asterism::kafka {

namespace {

constexpr int16_t never = INT16_MAX;

// Versions below `oldest` are of clients before Kafka 0.11, as in Kafka 4. Librdkafka before 2.8 compresses nothing
// where version 0 of Produce is not announced, so it is, and answered with unsupported_version.
constexpr std::array served{
    Api{ApiKey::produce, "Produce", 3, 9, 9, 0},
    Api{ApiKey::fetch, "Fetch", 4, 13, 12, 4},
    Api{ApiKey::list_offsets, "ListOffsets", 1, 9, 6, 1},
    Api{ApiKey::metadata, "Metadata", 0, 12, 9, 0},
    Api{ApiKey::offset_commit, "OffsetCommit", 2, 8, 8, 2},
    Api{ApiKey::offset_fetch, "OffsetFetch", 1, 8, 6, 1},
    Api{ApiKey::find_coordinator, "FindCoordinator", 0, 4, 3, 0},
    Api{ApiKey::join_group, "JoinGroup", 0, 9, 6, 0},
    Api{ApiKey::heartbeat, "Heartbeat", 0, 4, 4, 0},
    Api{ApiKey::leave_group, "LeaveGroup", 0, 5, 4, 0},
    Api{ApiKey::sync_group, "SyncGroup", 0, 5, 4, 0},
    Api{ApiKey::describe_groups, "DescribeGroups", 0, 5, 5, 0},
    Api{ApiKey::list_groups, "ListGroups", 0, 5, 3, 0},
    Api{ApiKey::sasl_handshake, "SaslHandshake", 0, 1, never, 0},
    Api{ApiKey::api_versions, "ApiVersions", 0, 4, 3, 0},
    Api{ApiKey::create_topics, "CreateTopics", 2, 7, 5, 2},
    Api{ApiKey::delete_topics, "DeleteTopics", 1, 6, 4, 1},
    Api{ApiKey::delete_records, "DeleteRecords", 0, 2, 2, 0},
    Api{ApiKey::init_producer_id, "InitProducerId", 0, 4, 2, 0},
    Api{ApiKey::offset_for_leader_epoch, "OffsetForLeaderEpoch", 2, 4, 4, 2},
    Api{ApiKey::describe_acls, "DescribeAcls", 0, 3, 2, 0},
    Api{ApiKey::describe_configs, "DescribeConfigs", 1, 4, 4, 1},
    Api{ApiKey::alter_configs, "AlterConfigs", 0, 2, 2, 0},
    Api{ApiKey::describe_log_dirs, "DescribeLogDirs", 0, 4, 2, 0},
    Api{ApiKey::sasl_authenticate, "SaslAuthenticate", 0, 2, 2, 0},
    Api{ApiKey::create_partitions, "CreatePartitions", 0, 3, 2, 0},
    Api{ApiKey::delete_groups, "DeleteGroups", 0, 2, 2, 0},
    Api{ApiKey::incremental_alter_configs, "IncrementalAlterConfigs", 0, 1, 1, 0},
    Api{ApiKey::offset_delete, "OffsetDelete", 0, 0, never, 0},
    Api{ApiKey::describe_cluster, "DescribeCluster", 0, 1, 0, 0},
    Api{ApiKey::describe_producers, "DescribeProducers", 0, 0, 0, 0},
};
static_assert(std::ranges::is_sorted(served, {}, &Api::key));

}  // namespace

std::span<const Api> apis() { return served; }

const Api* find_api(int16_t key) {
  const auto found = std::ranges::lower_bound(served, static_cast<ApiKey>(key), {}, &Api::key);
  return found == served.end() || found->key != static_cast<ApiKey>(key) ? nullptr : &*found;
}

}  // namespace asterism::kafka
