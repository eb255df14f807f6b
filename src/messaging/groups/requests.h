// What members of consumer groups and their administrators ask a coordinator, and its answers. Fields have the names of
// Kafka's protocol.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "messaging/error.h"
#include "messaging/records/codec.h"

namespace asterism::messaging {

/// The member that sends a request.
struct MemberClaim {
  std::string group_id;
  int32_t generation_id = -1;  // below 0: the sender is no member
  std::string member_id;
  std::optional<std::string> group_instance_id;
};

// Members.

/// A way to assign partitions that a member supports, with the member's subscription.
struct GroupProtocol {
  std::string name;
  kafka::Blob metadata;
  void fields(auto& io) { io(name, metadata); }
};

struct JoinRequest {
  std::string group_id;
  int32_t session_timeout_ms = 0, rebalance_timeout_ms = -1;
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::string protocol_type;
  std::vector<GroupProtocol> protocols;  // the preferred one first
};

struct JoinAnswer {
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    kafka::Blob metadata;
  };
  LogError error = LogError::none;
  int32_t generation_id = -1;
  std::optional<std::string> protocol_type, protocol_name;
  std::string leader;
  bool skip_assignment = false;
  std::string member_id;
  std::vector<Member> members;  // for the leader only
};

struct SyncRequest : MemberClaim {
  struct Assignment {
    std::string member_id;
    kafka::Blob assignment;
    void fields(auto& io) { io(member_id, assignment); }
  };
  std::optional<std::string> protocol_type, protocol_name;
  std::vector<Assignment> assignments;  // from the leader only
};

struct SyncAnswer {
  LogError error = LogError::none;
  std::optional<std::string> protocol_type, protocol_name;
  kafka::Blob assignment;
};

/// Administrators may name a static member by its instance id alone.
struct LeavingMember {
  std::string member_id;
  std::optional<std::string> group_instance_id;
};

// Offsets.

struct PartitionOffset {
  int32_t index = 0;
  int64_t offset = -1;
  int32_t leader_epoch = -1;
  std::string metadata{};
  LogError error = LogError::none;  // in answers
};

struct TopicOffsets {
  std::string name;
  std::vector<PartitionOffset> partitions;
};

struct CommitRequest : MemberClaim {
  std::vector<TopicOffsets> topics;
};

struct OffsetsRequest {
  std::string group_id;
  std::optional<std::vector<TopicOffsets>> topics{};  // none: all that have offsets
};

struct OffsetsAnswer {
  LogError error = LogError::none;
  std::vector<TopicOffsets> topics;
};

// Administrators.

struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    std::string client_id, client_host;
    kafka::Blob metadata, assignment;
  };
  LogError error = LogError::none;
  std::string state, protocol_type, protocol;
  std::vector<Member> members;
};

struct ListedGroup {
  std::string id, protocol_type, state, type;
};

}  // namespace asterism::messaging
