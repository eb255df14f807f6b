// The topics of the cluster, as the metadata log has them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "engine/cluster/cluster_state.h"
#include "front/access/permission.h"
#include "services/log/records/codec.h"
#include "services/log/topic_settings.h"

namespace asterism::log {

/// Resources that permissions are granted on.
inline constexpr std::string_view topic_resources = "topics";
inline std::string topic_resource(std::string_view topic) {
  return std::string(topic_resources) + resource_separator + std::string(topic);
}

inline constexpr std::string_view transactional_id_resources = "transactional_ids";
/// What Kafka's ACLs call the cluster.
inline constexpr std::string_view broker_resources = "brokers";

/// The replicas of each of several partitions, the preferred leader first.
using ReplicaLists = std::vector<std::vector<NodeId>>;

using kafka::Uuid;

inline constexpr FeatureLevel min_insync_feature_level = 20;

struct Topic {
  std::string name;
  Uuid id;
  uint32_t copies = 1;              // when it was created: see Topics::copies_of()
  std::vector<ShardId> partitions;  // the groups, in order
  SettingValues settings;           // those that differ from the defaults
  /// False for a `min.insync.replicas` that was set below min_insync_feature_level, where it had no effect.
  bool has_min_insync_in_force = false;

  std::string scope() const;
  /// The value of `min.insync.replicas`, whether or not it is in force.
  uint32_t min_insync() const;
};

/// What group scopes begin with.
inline constexpr const char* partition_groups = "topic";
inline constexpr const char* coordinator_groups = "coordinator";

/// Section "log". Deterministic; any code on the core may read it.
class Topics final : public MetadataSection {
 public:
  static constexpr const char* section_name = "log";
  static constexpr uint32_t partitions_max = 10'000;       // of one topic
  static constexpr uint32_t all_partitions_max = 100'000;  // of all topics
  static constexpr uint32_t copies_max = 15;
  static constexpr uint32_t copies_unless_told = 3;
  static constexpr size_t configured_groups_max = 10'000;

  /// Groups are made there.
  explicit Topics(ClusterState& cluster) : cluster_(cluster) {}

  Result<Bytes> apply(uint64_t index, BytesView command) override;
  Bytes snapshot() const override;
  Status restore(BytesView snapshot) override;

  const std::map<std::string, Topic, std::less<>>& all() const { return topics_; }
  /// Null where there is none.
  const Topic* find(std::string_view name) const;
  const Topic* find(const Uuid& id) const;
  /// The topic that a group is a partition of.
  const Topic* topic_of(ShardId group) const;
  /// The number of replicas that its first partition shall have once there are enough machines. New partitions want as
  /// many.
  uint32_t copies_of(const Topic& topic) const;
  /// The number that it has with today's machines: its replication factor, as clients are told.
  uint32_t replicas_of(const Topic& topic) const;
  /// Whether a client may choose these replicas for a partition. Errors: invalid_argument.
  Status check_assignment(const std::vector<NodeId>& replicas) const;
  /// What Kafka's tools have set for a broker. They are shown, and have no effect.
  SettingValues throttles(NodeId node) const;
  /// The consumer groups that have settings, whether they exist or not.
  const std::map<std::string, SettingValues>& configured_groups() const { return group_settings_; }
  SettingValues settings_of_group(const std::string& name) const;
  /// The groups that keep the offsets and members of consumer groups; none before the first is asked for.
  const std::vector<ShardId>& coordinators() const { return coordinators_; }

  // Encoded commands for MetadataService::propose. Outcomes: already_exists, not_found, invalid_argument, too_large.
  // `down` is Member::down_for_placement(). `assignments` has a list for each new partition, or none.

  static Bytes create(const Topic& topic, uint32_t partitions, const std::vector<NodeId>& down = {},
                      const ReplicaLists& assignments = {});
  static Bytes drop(const std::string& name);
  static Bytes extend(const std::string& name, uint32_t partitions, const std::vector<NodeId>& down,
                      const ReplicaLists& assignments = {});
  /// Moves partitions, all or none. An empty list cancels a partition's reassignment. Outcome already_exists: a node
  /// joins or leaves.
  static Bytes reassign(const std::map<ShardId, std::vector<NodeId>>& partitions);
  /// The topics get at least so many replicas, as far as there are machines. Outcomes as for reassign().
  static Bytes raise_copies(const std::vector<std::string>& names, uint32_t copies);
  /// They want no further replicas. Topics that are gone are passed over.
  static Bytes keep_copies(const std::vector<std::string>& names);
  /// An empty value removes a throttle.
  static Bytes set_throttles(NodeId node, const SettingValues& values);
  static Bytes configure(const std::string& name, const SettingValues& set, const std::vector<std::string>& reset,
                         bool replace);
  /// The values replace all that the group has.
  static Bytes configure_group(const std::string& name, const SettingValues& values);
  /// The outcome is the first of them, as a varint.
  static Bytes take_producer_ids(uint32_t count);
  /// Nothing happens where they are there.
  static Bytes create_coordinators(uint32_t count, const std::vector<NodeId>& down = {});

 private:
  /// Where a command wants its new partitions.
  struct Placement {
    uint64_t index = 0;
    std::vector<NodeId> down;
    ReplicaLists assignments;
  };

  Status create_now(Topic topic, uint32_t partitions, const Placement& placement);
  Status extend_now(const std::string& name, uint32_t partitions, const Placement& placement);
  Status add_partitions(Topic& topic, uint32_t partitions, const Placement& placement);
  Status reassign_now(const std::vector<ShardId>& groups, const ReplicaLists& replicas);
  Status raise_copies_now(const std::vector<std::string>& names, uint32_t copies);
  Status configure_group_now(const std::string& name, SettingValues values);
  Status drop_now(const std::string& name);
  Status check_partitions(uint32_t now, uint32_t then) const;
  bool puts_min_insync_in_force(const SettingValues& set) const;
  void know(const Topic& topic);

  ClusterState& cluster_;
  std::map<std::string, Topic, std::less<>> topics_;
  std::map<Uuid, std::string> names_;
  std::map<ShardId, std::string> by_group_;
  std::vector<ShardId> coordinators_;
  uint64_t next_producer_id_ = 0;
  std::map<NodeId, SettingValues> throttles_;
  std::map<std::string, SettingValues> group_settings_;
};

/// 1 to 249 of [A-Za-z0-9._-], neither "." nor "..", and none of Kafka's internal topics. Errors: invalid_argument.
Status check_topic_name(std::string_view name);

}  // namespace asterism::log
