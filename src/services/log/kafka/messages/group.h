// Requests about consumer groups.
#pragma once

#include "services/log/groups/requests.h"
#include "services/log/kafka/messages/common.h"

namespace asterism::kafka {

struct OffsetCommitRequest {
  static constexpr ApiKey api = ApiKey::offset_commit;
  using Partition = log::PartitionOffset;
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::string group_id;
  int32_t generation_id = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
  int64_t retention_time_ms = -1;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(group_id, generation_id, member_id);
    if (io.version >= 7) io(group_instance_id);
    if (io.version <= 4) io(retention_time_ms);
    io(topics);
  }
};

struct OffsetCommitResponse {
  static constexpr ApiKey api = ApiKey::offset_commit;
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
  void fields(auto& io) {
    if (io.version >= 3) io(throttle_time_ms);
    io(topics);
  }
};

/// From version 8 on it asks for several groups; before, for the first of `groups` alone.
struct OffsetFetchRequest {
  static constexpr ApiKey api = ApiKey::offset_fetch;
  struct Topic {
    std::string name;
    std::vector<int32_t> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  struct Group {
    std::string id;
    std::optional<std::vector<Topic>> topics;  // null: all that have offsets
    std::optional<std::string> member_id{};
    int32_t member_epoch = -1;
    void fields(auto& io) {
      io(id);
      if (io.version >= 9) io(member_id, member_epoch);
      io(topics);
    }
  };
  std::vector<Group> groups;
  bool require_stable = false;
  void fields(auto& io) {
    if (io.version >= 8) {
      io(groups);
    } else {
      groups.resize(1);
      io(groups[0].id, groups[0].topics);
    }
    if (io.version >= 7) io(require_stable);
  }
};

struct OffsetFetchResponse {
  static constexpr ApiKey api = ApiKey::offset_fetch;
  struct Partition {
    int32_t index = 0;
    int64_t offset = -1;
    int32_t leader_epoch = -1;
    std::optional<std::string> metadata = "";
    Error error = Error::none;
    void fields(auto& io) {
      io(index, offset);
      if (io.version >= 5) io(leader_epoch);
      io(metadata, error);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  struct Group {
    std::string id;
    std::vector<Topic> topics;
    Error error = Error::none;
    void fields(auto& io) { io(id, topics, error); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  void fields(auto& io) {
    if (io.version >= 3) io(throttle_time_ms);
    if (io.version >= 8) return io(groups);
    groups.resize(1);
    io(groups[0].topics);
    if (io.version >= 2) io(groups[0].error);
  }
};

struct JoinGroupRequest : log::JoinRequest {
  static constexpr ApiKey api = ApiKey::join_group;
  std::optional<std::string> reason;
  void fields(auto& io) {
    io(group_id, session_timeout_ms);
    if (io.version >= 1) io(rebalance_timeout_ms);
    io(member_id);
    if (io.version >= 5) io(group_instance_id);
    io(protocol_type, protocols);
    if (io.version >= 8) io(reason);
  }
};

struct JoinGroupResponse {
  static constexpr ApiKey api = ApiKey::join_group;
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    Blob metadata;
    void fields(auto& io) {
      io(member_id);
      if (io.version >= 5) io(group_instance_id);
      io(metadata);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int32_t generation_id = -1;
  std::optional<std::string> protocol_type, protocol_name;
  std::string leader;
  bool skip_assignment = false;
  std::string member_id;
  std::vector<Member> members;
  void fields(auto& io) {
    if (io.version >= 2) io(throttle_time_ms);
    io(error, generation_id);
    if (io.version >= 7) {
      io(protocol_type, protocol_name);
    } else {
      std::string name = protocol_name.value_or("");
      io(name);
      protocol_name = std::move(name);
    }
    io(leader);
    if (io.version >= 9) io(skip_assignment);
    io(member_id, members);
  }
};

struct HeartbeatRequest : log::MemberClaim {
  static constexpr ApiKey api = ApiKey::heartbeat;
  void fields(auto& io) {
    io(group_id, generation_id, member_id);
    if (io.version >= 3) io(group_instance_id);
  }
};

struct HeartbeatResponse {
  static constexpr ApiKey api = ApiKey::heartbeat;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    io(error);
  }
};

/// From version 3 on several members may leave at once; before, the first of `members` alone.
struct LeaveGroupRequest {
  static constexpr ApiKey api = ApiKey::leave_group;
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id, reason;
    void fields(auto& io) {
      io(member_id, group_instance_id);
      if (io.version >= 5) io(reason);
    }
  };
  std::string group_id;
  std::vector<Member> members;
  void fields(auto& io) {
    io(group_id);
    if (io.version >= 3) return io(members);
    members.resize(1);
    io(members[0].member_id);
  }
};

struct LeaveGroupResponse {
  static constexpr ApiKey api = ApiKey::leave_group;
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    Error error = Error::none;
    void fields(auto& io) { io(member_id, group_instance_id, error); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<Member> members;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    io(error);
    if (io.version >= 3) io(members);
  }
};

struct SyncGroupRequest : log::SyncRequest {
  static constexpr ApiKey api = ApiKey::sync_group;
  void fields(auto& io) {
    io(group_id, generation_id, member_id);
    if (io.version >= 3) io(group_instance_id);
    if (io.version >= 5) io(protocol_type, protocol_name);
    io(assignments);
  }
};

struct SyncGroupResponse {
  static constexpr ApiKey api = ApiKey::sync_group;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> protocol_type, protocol_name;
  Blob assignment;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    io(error);
    if (io.version >= 5) io(protocol_type, protocol_name);
    io(assignment);
  }
};

struct DescribeGroupsRequest {
  static constexpr ApiKey api = ApiKey::describe_groups;
  std::vector<std::string> groups;
  bool include_authorized_operations = false;
  void fields(auto& io) {
    io(groups);
    if (io.version >= 3) io(include_authorized_operations);
  }
};

struct DescribeGroupsResponse {
  static constexpr ApiKey api = ApiKey::describe_groups;
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    std::string client_id, client_host;
    Blob metadata, assignment;
    void fields(auto& io) {
      io(member_id);
      if (io.version >= 4) io(group_instance_id);
      io(client_id, client_host, metadata, assignment);
    }
  };
  struct Group {
    Error error = Error::none;
    std::string id, state, protocol_type, protocol;
    std::vector<Member> members;
    int32_t authorized_operations = no_operations;
    void fields(auto& io) {
      io(error, id, state, protocol_type, protocol, members);
      if (io.version >= 3) io(authorized_operations);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    io(groups);
  }
};

struct ListGroupsRequest {
  static constexpr ApiKey api = ApiKey::list_groups;
  std::vector<std::string> states, types;  // none: all
  void fields(auto& io) {
    if (io.version >= 4) io(states);
    if (io.version >= 5) io(types);
  }
};

struct ListGroupsResponse {
  static constexpr ApiKey api = ApiKey::list_groups;
  struct Group {
    std::string id, protocol_type, state, type;
    void fields(auto& io) {
      io(id, protocol_type);
      if (io.version >= 4) io(state);
      if (io.version >= 5) io(type);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<Group> groups;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    io(error, groups);
  }
};

struct DeleteGroupsRequest {
  static constexpr ApiKey api = ApiKey::delete_groups;
  std::vector<std::string> groups;
  void fields(auto& io) { io(groups); }
};

struct DeleteGroupsResponse {
  static constexpr ApiKey api = ApiKey::delete_groups;
  struct Group {
    std::string id;
    Error error = Error::none;
    void fields(auto& io) { io(id, error); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  void fields(auto& io) { io(throttle_time_ms, groups); }
};

struct OffsetDeleteRequest {
  static constexpr ApiKey api = ApiKey::offset_delete;
  struct Partition {
    int32_t index = 0;
    void fields(auto& io) { io(index); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::string group_id;
  std::vector<Topic> topics;
  void fields(auto& io) { io(group_id, topics); }
};

struct OffsetDeleteResponse {
  static constexpr ApiKey api = ApiKey::offset_delete;
  Error error = Error::none;
  int32_t throttle_time_ms = 0;
  std::vector<OffsetCommitResponse::Topic> topics;
  void fields(auto& io) { io(error, throttle_time_ms, topics); }
};

struct ConsumerGroupHeartbeatRequest {
  static constexpr ApiKey api = ApiKey::consumer_group_heartbeat;
  struct Topic {
    Uuid id;
    std::vector<int32_t> partitions;
    void fields(auto& io) { io(id, partitions); }
  };
  std::string group_id, member_id;
  int32_t member_epoch = 0;
  std::optional<std::string> instance_id, rack_id;
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string>> subscribed_topic_names;
  std::optional<std::string> subscribed_topic_regex, server_assignor;
  std::optional<std::vector<Topic>> topic_partitions;
  void fields(auto& io) {
    io(group_id, member_id, member_epoch, instance_id, rack_id, rebalance_timeout_ms, subscribed_topic_names);
    if (io.version >= 1) io(subscribed_topic_regex);
    io(server_assignor, topic_partitions);
  }
};

struct ConsumerGroupHeartbeatResponse {
  static constexpr ApiKey api = ApiKey::consumer_group_heartbeat;
  struct Assignment {
    std::vector<ConsumerGroupHeartbeatRequest::Topic> topics;
    void fields(auto& io) { io(topics); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message, member_id;
  int32_t member_epoch = 0, heartbeat_interval_ms = 0;
  std::optional<Assignment> assignment;
  void fields(auto& io) {
    int8_t presence = assignment ? 1 : -1;  // precedes a struct that may be null
    io(throttle_time_ms, error, error_message, member_id, member_epoch, heartbeat_interval_ms, presence);
    if (presence >= 0) io(assignment ? *assignment : assignment.emplace());
  }
};

struct ConsumerGroupDescribeRequest {
  static constexpr ApiKey api = ApiKey::consumer_group_describe;
  std::vector<std::string> groups;
  bool include_authorized_operations = false;
  void fields(auto& io) { io(groups, include_authorized_operations); }
};

struct ConsumerGroupDescribeResponse {
  static constexpr ApiKey api = ApiKey::consumer_group_describe;
  struct Topic {
    Uuid id;
    std::string name;
    std::vector<int32_t> partitions;
    void fields(auto& io) { io(id, name, partitions); }
  };
  struct Assignment {
    std::vector<Topic> topics;
    void fields(auto& io) { io(topics); }
  };
  struct Member {
    static constexpr int8_t classic_type = 0, consumer_type = 1;
    std::string member_id;
    std::optional<std::string> instance_id, rack_id;
    int32_t member_epoch = 0;
    std::string client_id, client_host;
    std::vector<std::string> subscribed_topic_names;
    std::optional<std::string> subscribed_topic_regex;
    Assignment assignment, target_assignment;
    int8_t member_type = -1;
    void fields(auto& io) {
      io(member_id, instance_id, rack_id, member_epoch, client_id, client_host, subscribed_topic_names,
         subscribed_topic_regex, assignment, target_assignment);
      if (io.version >= 1) io(member_type);
    }
  };
  struct Group {
    Error error = Error::none;
    std::optional<std::string> error_message;
    std::string id, state;
    int32_t group_epoch = 0, assignment_epoch = 0;
    std::string assignor_name;
    std::vector<Member> members;
    int32_t authorized_operations = no_operations;
    void fields(auto& io) {
      io(error, error_message, id, state, group_epoch, assignment_epoch, assignor_name, members, authorized_operations);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Group> groups;
  void fields(auto& io) { io(throttle_time_ms, groups); }
};

#define KAFKA_GROUP_APIS(X)             \
  X(OffsetCommit, 2, 9, 8)              \
  X(OffsetFetch, 1, 9, 6)               \
  X(JoinGroup, 0, 9, 6)                 \
  X(Heartbeat, 0, 4, 4)                 \
  X(LeaveGroup, 0, 5, 4)                \
  X(SyncGroup, 0, 5, 4)                 \
  X(DescribeGroups, 0, 5, 5)            \
  X(ListGroups, 0, 5, 3)                \
  X(DeleteGroups, 0, 2, 2)              \
  X(OffsetDelete, 0, 0, never_flexible) \
  X(ConsumerGroupHeartbeat, 0, 1, 0)    \
  X(ConsumerGroupDescribe, 0, 1, 0)

}  // namespace asterism::kafka
