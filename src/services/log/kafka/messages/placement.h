// Requests that move partitions and their leadership.
#pragma once

#include "services/log/kafka/messages/common.h"

namespace asterism::kafka {

/// What became of the partitions of one topic.
struct PartitionOutcomes {
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) { io(index, error, error_message); }
  };
  std::string name;
  std::vector<Partition> partitions;
  void fields(auto& io) { io(name, partitions); }
};

enum class ElectionType : int8_t { preferred = 0, unclean = 1 };

struct ElectLeadersRequest {
  static constexpr ApiKey api = ApiKey::elect_leaders;
  ElectionType type = ElectionType::preferred;
  std::optional<std::vector<TopicPartitions>> topics;  // null: all
  int32_t timeout_ms = 60'000;
  void fields(auto& io) {
    if (io.version >= 1) io(type);
    io(topics, timeout_ms);
  }
};

struct ElectLeadersResponse {
  static constexpr ApiKey api = ApiKey::elect_leaders;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<PartitionOutcomes> topics;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 1) io(error);
    io(topics);
  }
};

struct AlterPartitionReassignmentsRequest {
  static constexpr ApiKey api = ApiKey::alter_partition_reassignments;
  struct Partition {
    int32_t index = 0;
    std::optional<std::vector<int32_t>> replicas;  // null: cancel
    void fields(auto& io) { io(index, replicas); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t timeout_ms = 60'000;
  bool allow_replication_factor_change = true;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(timeout_ms);
    if (io.version >= 1) io(allow_replication_factor_change);
    io(topics);
  }
};

struct AlterPartitionReassignmentsResponse {
  static constexpr ApiKey api = ApiKey::alter_partition_reassignments;
  int32_t throttle_time_ms = 0;
  bool allow_replication_factor_change = true;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<PartitionOutcomes> topics;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 1) io(allow_replication_factor_change);
    io(error, error_message, topics);
  }
};

struct ListPartitionReassignmentsRequest {
  static constexpr ApiKey api = ApiKey::list_partition_reassignments;
  int32_t timeout_ms = 60'000;
  std::optional<std::vector<TopicPartitions>> topics;  // null: all
  void fields(auto& io) { io(timeout_ms, topics); }
};

struct ListPartitionReassignmentsResponse {
  static constexpr ApiKey api = ApiKey::list_partition_reassignments;
  struct Partition {
    int32_t index = 0;
    std::vector<int32_t> replicas, adding, removing;  // `replicas` includes both of the others
    void fields(auto& io) { io(index, replicas, adding, removing); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, error, error_message, topics); }
};

struct AlterReplicaLogDirsRequest {
  static constexpr ApiKey api = ApiKey::alter_replica_log_dirs;
  struct Directory {
    std::string path;
    std::vector<TopicPartitions> topics;
    void fields(auto& io) { io(path, topics); }
  };
  std::vector<Directory> directories;
  void fields(auto& io) { io(directories); }
};

struct AlterReplicaLogDirsResponse {
  static constexpr ApiKey api = ApiKey::alter_replica_log_dirs;
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    void fields(auto& io) { io(index, error); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

#define KAFKA_PLACEMENT_APIS(X)           \
  X(AlterReplicaLogDirs, 0, 2, 2)         \
  X(ElectLeaders, 0, 2, 2)                \
  X(AlterPartitionReassignments, 0, 1, 0) \
  X(ListPartitionReassignments, 0, 0, 0)

}  // namespace asterism::kafka
