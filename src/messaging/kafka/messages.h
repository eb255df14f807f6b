// Kafka's requests and responses as structs (codec.h tells how they become bytes). Fields have the protocol's names.
// Fields that the served versions never use are left out.
#pragma once

#include "messaging/kafka/api.h"
#include "messaging/records/codec.h"

namespace asterism::kafka {

inline constexpr int32_t no_operations = INT32_MIN;  // authorized operations were not requested

struct RequestHeader {
  int16_t api_key = 0, api_version = 0;
  int32_t correlation_id = 0;
  std::optional<std::string> client_id;
};
/// Reads the header and leaves `in` behind it. Of an API or version that is not served only the first three fields are
/// read. Errors: corrupt.
Result<RequestHeader> decode_header(BytesView& in);
void encode_header(const RequestHeader& header, Bytes& out);
/// What stands before every response: the number of its request.
void encode_response_header(ApiKey api, int16_t version, int32_t correlation_id, Bytes& out);
/// Its inverse, for clients: takes the header off `in`. Errors: corrupt.
Result<int32_t> decode_response_header(ApiKey api, int16_t version, BytesView& in);

/// Message is one of the structs below. Bytes behind it are ignored, as Kafka does: clients send some. Errors: corrupt.
template <class Message>
Result<Message> decode(BytesView in, int16_t version);
template <class Message>
void encode(Message& message, int16_t version, Bytes& out);
struct FetchResponse;
void encode(FetchResponse& message, int16_t version, BufferWriter& out);

struct ProduceRequest {
  static constexpr ApiKey api = ApiKey::produce;
  struct Partition {
    int32_t index = 0;
    Records records;
    void fields(auto& io) { io(index, records); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::optional<std::string> transactional_id;
  int16_t acks = 0;
  int32_t timeout_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(transactional_id, acks, timeout_ms, topics); }
};

struct ProduceResponse {
  static constexpr ApiKey api = ApiKey::produce;
  struct RecordError {
    int32_t batch_index = 0;
    std::optional<std::string> message;
    void fields(auto& io) { io(batch_index, message); }
  };
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t base_offset = -1, log_append_time_ms = -1, log_start_offset = -1;
    std::vector<RecordError> record_errors;
    std::optional<std::string> error_message;
    void fields(auto& io) {
      io(index, error, base_offset, log_append_time_ms);
      if (io.version >= 5) io(log_start_offset);
      if (io.version >= 8) io(record_errors, error_message);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::vector<Topic> topics;
  int32_t throttle_time_ms = 0;
  void fields(auto& io) { io(topics, throttle_time_ms); }
};

struct FetchRequest {
  static constexpr ApiKey api = ApiKey::fetch;
  struct Partition {
    int32_t partition = 0, current_leader_epoch = -1;
    int64_t fetch_offset = 0;
    int32_t last_fetched_epoch = -1;
    int64_t log_start_offset = -1;
    int32_t max_bytes = 0;
    void fields(auto& io) {
      io(partition);
      if (io.version >= 9) io(current_leader_epoch);
      io(fetch_offset);
      if (io.version >= 12) io(last_fetched_epoch);
      if (io.version >= 5) io(log_start_offset);
      io(max_bytes);
    }
  };
  struct Topic {
    std::string name;  // up to version 12, and the id from there on
    Uuid id;
    std::vector<Partition> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  struct Forgotten {
    std::string name;
    Uuid id;
    std::vector<int32_t> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  int32_t replica_id = -1, max_wait_ms = 0, min_bytes = 0, max_bytes = INT32_MAX;
  int8_t isolation_level = 0;
  int32_t session_id = 0, session_epoch = -1;
  std::vector<Topic> topics;
  std::vector<Forgotten> forgotten;
  std::string rack_id;
  void fields(auto& io) {
    io(replica_id, max_wait_ms, min_bytes, max_bytes, isolation_level);
    if (io.version >= 7) io(session_id, session_epoch);
    io(topics);
    if (io.version >= 7) io(forgotten);
    if (io.version >= 11) io(rack_id);
  }
};

struct FetchResponse {
  static constexpr ApiKey api = ApiKey::fetch;
  struct AbortedTransaction {
    int64_t producer_id = 0, first_offset = 0;
    void fields(auto& io) { io(producer_id, first_offset); }
  };
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t high_watermark = -1, last_stable_offset = -1, log_start_offset = -1;
    std::optional<std::vector<AbortedTransaction>> aborted;
    int32_t preferred_read_replica = -1;
    Records records;
    void fields(auto& io) {
      io(index, error, high_watermark, last_stable_offset);
      if (io.version >= 5) io(log_start_offset);
      io(aborted);
      if (io.version >= 11) io(preferred_read_replica);
      io(records);
    }
  };
  struct Topic {
    std::string name;
    Uuid id;
    std::vector<Partition> partitions;
    void fields(auto& io) {
      if (io.version >= 13)
        io(id);
      else
        io(name);
      io(partitions);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int32_t session_id = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 7) io(error, session_id);
    io(topics);
  }
};

inline constexpr int64_t latest_timestamp = -1, earliest_timestamp = -2, max_timestamp = -3;
inline constexpr int64_t earliest_local_timestamp = -4, latest_tiered_timestamp = -5;

struct ListOffsetsRequest {
  static constexpr ApiKey api = ApiKey::list_offsets;
  struct Partition {
    int32_t index = 0, current_leader_epoch = -1;
    int64_t timestamp = 0;
    void fields(auto& io) {
      io(index);
      if (io.version >= 4) io(current_leader_epoch);
      io(timestamp);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t replica_id = -1;
  int8_t isolation_level = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    io(replica_id);
    if (io.version >= 2) io(isolation_level);
    io(topics);
  }
};

struct ListOffsetsResponse {
  static constexpr ApiKey api = ApiKey::list_offsets;
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    int64_t timestamp = -1, offset = -1;
    int32_t leader_epoch = -1;
    void fields(auto& io) {
      io(index, error, timestamp, offset);
      if (io.version >= 4) io(leader_epoch);
    }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) {
    if (io.version >= 2) io(throttle_time_ms);
    io(topics);
  }
};

struct MetadataRequest {
  static constexpr ApiKey api = ApiKey::metadata;
  struct Topic {
    Uuid id;
    std::optional<std::string> name;
    void fields(auto& io) {
      if (io.version >= 10) {
        io(id, name);
      } else {
        std::string named = name.value_or("");
        io(named);
        name = std::move(named);
      }
    }
  };
  std::optional<std::vector<Topic>> topics;  // null, and in version 0 none: all of them
  bool allow_auto_topic_creation = true, include_cluster_authorized_operations = false,
       include_topic_authorized_operations = false;
  void fields(auto& io) {
    io(topics);
    if (io.version >= 4) io(allow_auto_topic_creation);
    if (io.version >= 8 && io.version <= 10) io(include_cluster_authorized_operations);
    if (io.version >= 8) io(include_topic_authorized_operations);
  }
};

struct MetadataResponse {
  static constexpr ApiKey api = ApiKey::metadata;
  struct Broker {
    int32_t node_id = 0;
    std::string host;
    int32_t port = 0;
    std::optional<std::string> rack;
    void fields(auto& io) {
      io(node_id, host, port);
      if (io.version >= 1) io(rack);
    }
  };
  struct Partition {
    Error error = Error::none;
    int32_t index = 0, leader_id = -1, leader_epoch = -1;
    std::vector<int32_t> replicas, in_sync, offline;
    void fields(auto& io) {
      io(error, index, leader_id);
      if (io.version >= 7) io(leader_epoch);
      io(replicas, in_sync);
      if (io.version >= 5) io(offline);
    }
  };
  struct Topic {
    Error error = Error::none;
    std::optional<std::string> name;
    Uuid id;
    bool is_internal = false;
    std::vector<Partition> partitions;
    int32_t authorized_operations = no_operations;
    void fields(auto& io) {
      io(error);
      if (io.version >= 12) {
        io(name);
      } else {
        std::string named = name.value_or("");
        io(named);
        name = std::move(named);
      }
      if (io.version >= 10) io(id);
      if (io.version >= 1) io(is_internal);
      io(partitions);
      if (io.version >= 8) io(authorized_operations);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Broker> brokers;
  std::optional<std::string> cluster_id;
  int32_t controller_id = -1;
  std::vector<Topic> topics;
  int32_t cluster_authorized_operations = no_operations;
  void fields(auto& io) {
    if (io.version >= 3) io(throttle_time_ms);
    io(brokers);
    if (io.version >= 2) io(cluster_id);
    if (io.version >= 1) io(controller_id);
    io(topics);
    if (io.version >= 8 && io.version <= 10) io(cluster_authorized_operations);
  }
};

struct OffsetCommitRequest {
  static constexpr ApiKey api = ApiKey::offset_commit;
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;
    int32_t leader_epoch = -1;
    std::optional<std::string> metadata;
    void fields(auto& io) {
      io(index, offset);
      if (io.version >= 6) io(leader_epoch);
      io(metadata);
    }
  };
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
    void fields(auto& io) { io(id, topics); }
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

enum class CoordinatorKind : int8_t { group = 0, transaction = 1 };

/// From version 4 on it asks for several keys; before, for the first of `keys` alone.
struct FindCoordinatorRequest {
  static constexpr ApiKey api = ApiKey::find_coordinator;
  CoordinatorKind kind = CoordinatorKind::group;
  std::vector<std::string> keys;
  void fields(auto& io) {
    if (io.version <= 3) {
      keys.resize(1);
      io(keys[0]);
    }
    if (io.version >= 1) io(kind);
    if (io.version >= 4) io(keys);
  }
};

struct FindCoordinatorResponse {
  static constexpr ApiKey api = ApiKey::find_coordinator;
  struct Coordinator {
    std::string key;
    int32_t node_id = -1;
    std::string host;
    int32_t port = -1;
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) { io(key, node_id, host, port, error, error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Coordinator> coordinators;
  void fields(auto& io) {
    if (io.version >= 1) io(throttle_time_ms);
    if (io.version >= 4) return io(coordinators);
    coordinators.resize(1);
    Coordinator& only = coordinators[0];
    io(only.error);
    if (io.version >= 1) io(only.error_message);
    io(only.node_id, only.host, only.port);
  }
};

struct JoinGroupRequest {
  static constexpr ApiKey api = ApiKey::join_group;
  struct Protocol {
    std::string name;
    Blob metadata;
    void fields(auto& io) { io(name, metadata); }
  };
  std::string group_id;
  int32_t session_timeout_ms = 0, rebalance_timeout_ms = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::string protocol_type;
  std::vector<Protocol> protocols;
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

struct HeartbeatRequest {
  static constexpr ApiKey api = ApiKey::heartbeat;
  std::string group_id;
  int32_t generation_id = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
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

struct SyncGroupRequest {
  static constexpr ApiKey api = ApiKey::sync_group;
  struct Assignment {
    std::string member_id;
    Blob assignment;
    void fields(auto& io) { io(member_id, assignment); }
  };
  std::string group_id;
  int32_t generation_id = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id, protocol_type, protocol_name;
  std::vector<Assignment> assignments;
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

struct SaslHandshakeRequest {
  static constexpr ApiKey api = ApiKey::sasl_handshake;
  std::string mechanism;
  void fields(auto& io) { io(mechanism); }
};

struct SaslHandshakeResponse {
  static constexpr ApiKey api = ApiKey::sasl_handshake;
  Error error = Error::none;
  std::vector<std::string> mechanisms;
  void fields(auto& io) { io(error, mechanisms); }
};

struct SaslAuthenticateRequest {
  static constexpr ApiKey api = ApiKey::sasl_authenticate;
  Blob auth;
  void fields(auto& io) { io(auth); }
};

struct SaslAuthenticateResponse {
  static constexpr ApiKey api = ApiKey::sasl_authenticate;
  Error error = Error::none;
  std::optional<std::string> error_message;
  Blob auth;
  int64_t session_lifetime_ms = 0;
  void fields(auto& io) {
    io(error, error_message, auth);
    if (io.version >= 1) io(session_lifetime_ms);
  }
};

struct ApiVersionsRequest {
  static constexpr ApiKey api = ApiKey::api_versions;
  std::string client_software_name, client_software_version;
  void fields(auto& io) {
    if (io.version >= 3) io(client_software_name, client_software_version);
  }
};

struct ApiVersionsResponse {
  static constexpr ApiKey api = ApiKey::api_versions;
  struct Range {
    int16_t api_key = 0, min_version = 0, max_version = 0;
    void fields(auto& io) { io(api_key, min_version, max_version); }
  };
  Error error = Error::none;
  std::vector<Range> api_keys;
  int32_t throttle_time_ms = 0;
  void fields(auto& io) {
    io(error, api_keys);
    if (io.version >= 1) io(throttle_time_ms);
  }
};

struct CreateTopicsRequest {
  static constexpr ApiKey api = ApiKey::create_topics;
  struct Assignment {
    int32_t partition_index = 0;
    std::vector<int32_t> broker_ids;
    void fields(auto& io) { io(partition_index, broker_ids); }
  };
  struct Config {
    std::string name;
    std::optional<std::string> value;
    void fields(auto& io) { io(name, value); }
  };
  struct Topic {
    std::string name;
    int32_t partitions = -1;  // -1: as the cluster has it, also below
    int16_t replication_factor = -1;
    std::vector<Assignment> assignments;
    std::vector<Config> configs;
    void fields(auto& io) { io(name, partitions, replication_factor, assignments, configs); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 60'000;
  bool validate_only = false;
  void fields(auto& io) { io(topics, timeout_ms, validate_only); }
};

struct CreateTopicsResponse {
  static constexpr ApiKey api = ApiKey::create_topics;
  struct Config {
    std::string name;
    std::optional<std::string> value;
    bool read_only = false;
    int8_t source = -1;
    bool is_sensitive = false;
    void fields(auto& io) { io(name, value, read_only, source, is_sensitive); }
  };
  struct Topic {
    std::string name;
    Uuid id;
    Error error = Error::none;
    std::optional<std::string> error_message;
    int32_t partitions = -1;
    int16_t replication_factor = -1;
    std::optional<std::vector<Config>> configs;
    void fields(auto& io) {
      io(name);
      if (io.version >= 7) io(id);
      io(error, error_message);
      if (io.version >= 5) io(partitions, replication_factor, configs);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct DeleteTopicsRequest {
  static constexpr ApiKey api = ApiKey::delete_topics;
  struct Topic {
    std::optional<std::string> name;  // null: by its id
    Uuid id;
    void fields(auto& io) { io(name, id); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  void fields(auto& io) {
    if (io.version >= 6) {
      io(topics);
    } else {
      std::vector<std::string> names;
      for (const Topic& topic : topics) names.push_back(topic.name.value_or(""));
      io(names);
      topics.clear();
      for (std::string& name : names) topics.push_back({std::move(name), {}});
    }
    io(timeout_ms);
  }
};

struct DeleteTopicsResponse {
  static constexpr ApiKey api = ApiKey::delete_topics;
  struct Topic {
    std::optional<std::string> name;
    Uuid id;
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) {
      if (io.version >= 6) {
        io(name, id);
      } else {
        std::string named = name.value_or("");
        io(named);
        name = std::move(named);
      }
      io(error);
      if (io.version >= 5) io(error_message);
    }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct DeleteRecordsRequest {
  static constexpr ApiKey api = ApiKey::delete_records;
  struct Partition {
    int32_t index = 0;
    int64_t offset = 0;  // -1: the end
    void fields(auto& io) { io(index, offset); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  void fields(auto& io) { io(topics, timeout_ms); }
};

struct DeleteRecordsResponse {
  static constexpr ApiKey api = ApiKey::delete_records;
  struct Partition {
    int32_t index = 0;
    int64_t low_watermark = -1;
    Error error = Error::none;
    void fields(auto& io) { io(index, low_watermark, error); }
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

struct CreatePartitionsRequest {
  static constexpr ApiKey api = ApiKey::create_partitions;
  struct Assignment {
    std::vector<int32_t> broker_ids;
    void fields(auto& io) { io(broker_ids); }
  };
  struct Topic {
    std::string name;
    int32_t count = 0;  // that it shall have
    std::optional<std::vector<Assignment>> assignments;
    void fields(auto& io) { io(name, count, assignments); }
  };
  std::vector<Topic> topics;
  int32_t timeout_ms = 0;
  bool validate_only = false;
  void fields(auto& io) { io(topics, timeout_ms, validate_only); }
};

struct CreatePartitionsResponse {
  static constexpr ApiKey api = ApiKey::create_partitions;
  struct Topic {
    std::string name;
    Error error = Error::none;
    std::optional<std::string> error_message;
    void fields(auto& io) { io(name, error, error_message); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Topic> topics;
  void fields(auto& io) { io(throttle_time_ms, topics); }
};

struct InitProducerIdRequest {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  std::optional<std::string> transactional_id;
  int32_t transaction_timeout_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) {
    io(transactional_id, transaction_timeout_ms);
    if (io.version >= 3) io(producer_id, producer_epoch);
  }
};

struct InitProducerIdResponse {
  static constexpr ApiKey api = ApiKey::init_producer_id;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  void fields(auto& io) { io(throttle_time_ms, error, producer_id, producer_epoch); }
};

struct OffsetForLeaderEpochRequest {
  static constexpr ApiKey api = ApiKey::offset_for_leader_epoch;
  struct Partition {
    int32_t index = 0, current_leader_epoch = -1, leader_epoch = 0;
    void fields(auto& io) { io(index, current_leader_epoch, leader_epoch); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  int32_t replica_id = -2;
  std::vector<Topic> topics;
  void fields(auto& io) {
    if (io.version >= 3) io(replica_id);
    io(topics);
  }
};

struct OffsetForLeaderEpochResponse {
  static constexpr ApiKey api = ApiKey::offset_for_leader_epoch;
  struct Partition {
    Error error = Error::none;
    int32_t index = 0, leader_epoch = -1;
    int64_t end_offset = -1;
    void fields(auto& io) { io(error, index, leader_epoch, end_offset); }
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

enum class ResourceKind : int8_t { topic = 2, broker = 4, broker_logger = 8 };
enum class ConfigSource : int8_t { topic = 1, static_broker = 4, default_value = 5 };

struct DescribeConfigsRequest {
  static constexpr ApiKey api = ApiKey::describe_configs;
  struct Resource {
    ResourceKind kind = ResourceKind::topic;
    std::string name;
    std::optional<std::vector<std::string>> keys;  // null: all
    void fields(auto& io) { io(kind, name, keys); }
  };
  std::vector<Resource> resources;
  bool include_synonyms = false, include_documentation = false;
  void fields(auto& io) {
    io(resources, include_synonyms);
    if (io.version >= 3) io(include_documentation);
  }
};

struct DescribeConfigsResponse {
  static constexpr ApiKey api = ApiKey::describe_configs;
  struct Synonym {
    std::string name;
    std::optional<std::string> value;
    ConfigSource source = ConfigSource::default_value;
    void fields(auto& io) { io(name, value, source); }
  };
  struct Config {
    std::string name;
    std::optional<std::string> value;
    bool read_only = false;
    ConfigSource source = ConfigSource::default_value;
    bool is_sensitive = false;
    std::vector<Synonym> synonyms;
    int8_t type = 0;
    std::optional<std::string> documentation;
    void fields(auto& io) {
      io(name, value, read_only, source, is_sensitive, synonyms);
      if (io.version >= 3) io(type, documentation);
    }
  };
  struct Resource {
    Error error = Error::none;
    std::optional<std::string> error_message;
    ResourceKind kind = ResourceKind::topic;
    std::string name;
    std::vector<Config> configs;
    void fields(auto& io) { io(error, error_message, kind, name, configs); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Resource> resources;
  void fields(auto& io) { io(throttle_time_ms, resources); }
};

/// Of AlterConfigs, which replaces all settings of a resource, and of IncrementalAlterConfigs, which changes some.
struct AlterConfigsResponse {
  static constexpr ApiKey api = ApiKey::alter_configs;
  struct Resource {
    Error error = Error::none;
    std::optional<std::string> error_message;
    ResourceKind kind = ResourceKind::topic;
    std::string name;
    void fields(auto& io) { io(error, error_message, kind, name); }
  };
  int32_t throttle_time_ms = 0;
  std::vector<Resource> resources;
  void fields(auto& io) { io(throttle_time_ms, resources); }
};

struct AlterConfigsRequest {
  static constexpr ApiKey api = ApiKey::alter_configs;
  struct Config {
    std::string name;
    std::optional<std::string> value;
    void fields(auto& io) { io(name, value); }
  };
  struct Resource {
    ResourceKind kind = ResourceKind::topic;
    std::string name;
    std::vector<Config> configs;
    void fields(auto& io) { io(kind, name, configs); }
  };
  std::vector<Resource> resources;
  bool validate_only = false;
  void fields(auto& io) { io(resources, validate_only); }
};

enum class ConfigOperation : int8_t { set = 0, remove = 1, append = 2, subtract = 3 };

struct IncrementalAlterConfigsRequest {
  static constexpr ApiKey api = ApiKey::incremental_alter_configs;
  struct Config {
    std::string name;
    ConfigOperation operation = ConfigOperation::set;
    std::optional<std::string> value;
    void fields(auto& io) { io(name, operation, value); }
  };
  struct Resource {
    ResourceKind kind = ResourceKind::topic;
    std::string name;
    std::vector<Config> configs;
    void fields(auto& io) { io(kind, name, configs); }
  };
  std::vector<Resource> resources;
  bool validate_only = false;
  void fields(auto& io) { io(resources, validate_only); }
};

struct IncrementalAlterConfigsResponse : AlterConfigsResponse {
  static constexpr ApiKey api = ApiKey::incremental_alter_configs;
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

struct DescribeClusterRequest {
  static constexpr ApiKey api = ApiKey::describe_cluster;
  bool include_cluster_authorized_operations = false;
  int8_t endpoint_type = 1;
  void fields(auto& io) {
    io(include_cluster_authorized_operations);
    if (io.version >= 1) io(endpoint_type);
  }
};

struct DescribeClusterResponse {
  static constexpr ApiKey api = ApiKey::describe_cluster;
  struct Broker {
    int32_t node_id = 0;
    std::string host;
    int32_t port = 0;
    std::optional<std::string> rack;
    void fields(auto& io) { io(node_id, host, port, rack); }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  int8_t endpoint_type = 1;
  std::string cluster_id;
  int32_t controller_id = -1;
  std::vector<Broker> brokers;
  int32_t cluster_authorized_operations = no_operations;
  void fields(auto& io) {
    io(throttle_time_ms, error, error_message);
    if (io.version >= 1) io(endpoint_type);
    io(cluster_id, controller_id, brokers, cluster_authorized_operations);
  }
};

struct DescribeAclsRequest {
  static constexpr ApiKey api = ApiKey::describe_acls;
  int8_t resource_type = 0, pattern_type = 0, operation = 0, permission_type = 0;
  std::optional<std::string> resource_name, principal, host;
  void fields(auto& io) {
    io(resource_type, resource_name);
    if (io.version >= 1) io(pattern_type);
    io(principal, host, operation, permission_type);
  }
};

struct DescribeAclsResponse {
  static constexpr ApiKey api = ApiKey::describe_acls;
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::optional<std::string> error_message;
  std::vector<int8_t> resources;  // always empty
  void fields(auto& io) { io(throttle_time_ms, error, error_message, resources); }
};

struct TopicPartitions {
  std::string name;
  std::vector<int32_t> partitions;
  void fields(auto& io) { io(name, partitions); }
};

struct DescribeLogDirsRequest {
  static constexpr ApiKey api = ApiKey::describe_log_dirs;
  std::optional<std::vector<TopicPartitions>> topics;  // null: all
  void fields(auto& io) { io(topics); }
};

struct DescribeLogDirsResponse {
  static constexpr ApiKey api = ApiKey::describe_log_dirs;
  struct Partition {
    int32_t index = 0;
    int64_t size = 0, offset_lag = 0;
    bool is_future = false;
    void fields(auto& io) { io(index, size, offset_lag, is_future); }
  };
  struct Topic {
    std::string name;
    std::vector<Partition> partitions;
    void fields(auto& io) { io(name, partitions); }
  };
  struct Directory {
    Error error = Error::none;
    std::string path;
    std::vector<Topic> topics;
    int64_t total_bytes = -1, usable_bytes = -1;
    void fields(auto& io) {
      io(error, path, topics);
      if (io.version >= 4) io(total_bytes, usable_bytes);
    }
  };
  int32_t throttle_time_ms = 0;
  Error error = Error::none;
  std::vector<Directory> directories;
  void fields(auto& io) {
    io(throttle_time_ms);
    if (io.version >= 3) io(error);
    io(directories);
  }
};

struct DescribeProducersRequest {
  static constexpr ApiKey api = ApiKey::describe_producers;
  std::vector<TopicPartitions> topics;
  void fields(auto& io) { io(topics); }
};

struct DescribeProducersResponse {
  static constexpr ApiKey api = ApiKey::describe_producers;
  struct Producer {
    int64_t id = 0;
    int32_t epoch = 0, last_sequence = -1;
    int64_t last_timestamp = -1;
    int32_t coordinator_epoch = -1;
    int64_t transaction_start_offset = -1;
    void fields(auto& io) { io(id, epoch, last_sequence, last_timestamp, coordinator_epoch, transaction_start_offset); }
  };
  struct Partition {
    int32_t index = 0;
    Error error = Error::none;
    std::optional<std::string> error_message;
    std::vector<Producer> producers;
    void fields(auto& io) { io(index, error, error_message, producers); }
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

}  // namespace asterism::kafka
