// The log on one node: its partitions, and what all protocols do with topics.
#pragma once

#include <deque>
#include <unordered_map>

#include "front/service/discard_counter.h"
#include "front/service/service.h"
#include "services/log/groups/coordinator.h"
#include "services/log/partitions/partition.h"
#include "services/log/partitions/transactions.h"
#include "services/log/topics.h"

namespace asterism::log {

inline constexpr const char* partitions_folder = "log";

inline constexpr ServiceSetting num_partitions{.name = "num_partitions",
                                               .type = ServiceSetting::Type::number,
                                               .standard = "1",
                                               .least = 1,
                                               .most = Topics::partitions_max,
                                               .option = "--num-partitions",
                                               .help = "Partitions of a topic that is created without a number (1)"};

inline constexpr ServiceSetting auto_create_topics{.name = "auto_create_topics",
                                                   .type = ServiceSetting::Type::flag,
                                                   .standard = "true",
                                                   .option = "--auto-create-topics",
                                                   .help = "Whether a topic is created at its first use (true)"};

/// The log's memory is divided evenly among recent batches, requests in flight and the members of consumer groups.
inline uint64_t third_of_memory(const ServiceContext& context) { return context.memory_bytes / 3; }

/// A topic is visible to a user with any permission on it. No user: logins are off.
bool may_see(const std::optional<Principal>& user, std::string_view topic);
/// With `create` on the topic, or on all brokers.
bool may_create(const std::optional<Principal>& user, std::string_view topic);

/// A partition's placement, as clients are told it.
struct PartitionPlace {
  NodeId leader;  // 0: none is known that is up
  int32_t leader_epoch = -1;
  std::vector<NodeId> replicas, up;
};

class PartitionedLog {
 public:
  explicit PartitionedLog(ServiceContext& context);

  ServiceContext& context() { return context_; }
  const Topics& topics() const { return topics_; }
  /// Null where this node has no replica of it. The pointer keeps it alive if the topic is deleted while a call waits.
  std::shared_ptr<Partition> partition(ShardId group);
  std::shared_ptr<Partition> partition(const Topic& topic, int32_t index);
  PartitionPlace place(ShardId group) const;
  /// How many replicas must have a write with acks=all; none if a majority is enough. Errors: too_few_replicas.
  Answer<std::optional<uint32_t>> replicas_to_await(const Topic& topic, ShardId group) const;
  std::vector<Problem> find_settings_not_in_force() const;
  enum class Repeat : uint8_t { always, if_undelivered };
  /// Sends the group as a varint, and the argument. Tries again while no leader answers. Errors: not_found (this node
  /// knows no such group), unavailable, timeout, and those of the handler.
  Task<Result<Bytes>> call_leader(ShardId group, RpcMethod method, Bytes argument, Repeat repeat, Instant deadline);
  /// Whether the topic is being restored: neither retention nor compaction may remove its records.
  bool is_resting(const std::string& topic) const { return is_resting_ && is_resting_(topic); }
  void follow_resting(std::function<bool(const std::string&)> is_resting) { is_resting_ = std::move(is_resting); }
  Transactions& transactions() { return transactions_; }
  const Transactions& transactions() const { return transactions_; }

  struct NewTopic {
    std::string name;
    int32_t partitions = -1, copies = -1;  // -1: as the cluster has it
    SettingValues settings;
    bool is_internal = false;    // it may have a reserved name
    ReplicaLists assignments{};  // none: the cluster chooses
  };
  int32_t default_partitions() const {
    return static_cast<int32_t>(context_.settings.number(num_partitions).value_or(1));
  }
  int32_t default_copies() const;
  /// Errors: invalid_argument, already_exists, too_large, and those of MetadataService::propose.
  Status check(const NewTopic& topic) const;
  /// Logs those that have no effect and differ from their defaults.
  void warn_of_ignored_settings(const std::string& topic, const SettingValues& settings) const;
  void report(MetricsPage& page) const;
  /// Completes when its partitions have leaders, or at the deadline.
  Task<Result<const Topic*>> create(NewTopic topic, Instant deadline);
  /// With its records and all rights to it, which a later one of that name must not have.
  Task<Status> drop(std::string topic, Instant deadline);
  Task<Status> propose(const Bytes& command, Instant deadline);
  /// For an idempotent producer. Never the same one twice.
  Task<Result<int64_t>> new_producer(Instant deadline);

  /// The coordinator of a consumer group; 0 before the first is asked for.
  ShardId coordinating(std::string_view consumer_group) const;
  /// Null where this node has no replica of the one that a consumer group belongs to.
  std::shared_ptr<Coordinator> coordinator(std::string_view consumer_group);
  std::shared_ptr<Coordinator> coordinator(ShardId group);
  /// Those of which this node has replicas.
  std::vector<std::shared_ptr<Coordinator>> coordinators() const;
  const GroupMemory& group_memory() const { return group_memory_; }
  /// The node that coordinates a consumer group; 0: none does by the deadline. Makes coordinators at first use.
  Task<NodeId> find_coordinator(std::string consumer_group, Instant deadline);
  /// Waits until every coordinator has a leader that is up; false at the deadline.
  Task<bool> wait_for_coordinators(Instant deadline);

 private:
  bool exceeds_majority(const Topic& topic) const;
  Task<Status> know_members(Instant deadline);
  Task<Status> propose_record(Bytes record, Instant deadline);
  std::shared_ptr<Partition> make_partition(ShardId group);
  group::StateMachine& open(const GroupInfo& group);
  void close(ShardId group);
  Task<void> erase(std::shared_ptr<Partition> partition, std::shared_ptr<Event> removed);
  Task<void> remove_ended();
  void close_coordinator(ShardId group);
  void remove_ended_coordinators();
  Task<void> tidy();
  Task<void> wait_for_leaders(std::string topic);

  ServiceContext& context_;
  Topics topics_;
  std::function<bool(const std::string&)> is_resting_;
  RecentBatches recent_;
  std::unordered_map<ShardId, std::shared_ptr<Partition>> partitions_;
  std::map<ShardId, std::shared_ptr<Event>> removed_;   // whose files are still there
  std::deque<std::shared_ptr<Event>> latest_removals_;  // of these; a further one waits for the first
  GroupMemory group_memory_{.bytes_max = third_of_memory(context_)};
  std::map<ShardId, std::shared_ptr<Coordinator>> coordinators_;
  uint64_t next_producer_ = 0, producers_end_ = 0;
  DiscardCounter expired_offsets_;
  Transactions transactions_{*this};
  TaskGroup tasks_;
};

}  // namespace asterism::log
