// What members of consumer groups and their administrators ask a coordinator, and its answers. Fields have the names of
// Kafka's protocol.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "services/log/error.h"
#include "services/log/group_settings.h"
#include "services/log/groups/topic_catalog.h"

namespace asterism::log {

/// The member that sends a request.
struct MemberClaim {
  std::string group_id;
  int32_t generation_id = -1;  // or the member's epoch; below 0: the sender is no member
  std::string member_id;
  std::optional<std::string> group_instance_id;
};

// Members of the classic protocol.

/// A way to assign partitions that a member supports, with the member's subscription.
struct GroupProtocol {
  std::string name;
  kafka::Blob metadata;
  void fields(auto& io) { io(name, metadata); }
  bool operator==(const GroupProtocol& other) const {
    return name == other.name && metadata.bytes == other.metadata.bytes;
  }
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
  std::optional<std::string> protocol_type{}, protocol_name{};
  std::string leader{};
  bool skip_assignment = false;
  std::string member_id{};
  std::vector<Member> members{};  // for the leader only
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
  std::optional<std::string> protocol_type{}, protocol_name{};
  kafka::Blob assignment{};
};

/// Administrators may name a static member by its instance id alone.
struct LeavingMember {
  std::string member_id;
  std::optional<std::string> group_instance_id;
};

// Members of the new protocol (KIP-848).

/// Fields without a value, and a rebalance timeout of -1, are as in the member's last heartbeat.
struct MemberHeartbeat {
  static constexpr int32_t join_epoch = 0, leave_epoch = -1;
  /// A static member stops, and its instance will return.
  static constexpr int32_t away_epoch = -2;

  std::string group_id{}, member_id{};
  int32_t member_epoch = join_epoch;
  std::optional<std::string> instance_id{}, rack_id{};
  int32_t rebalance_timeout_ms = -1;
  std::optional<std::vector<std::string>> topics{};
  std::optional<std::string> pattern{};  // of topics' names, in RE2's syntax; empty: none
  std::optional<std::string> assignor{};
  std::optional<std::vector<GroupPartition>> owned{};
  GroupSettings settings = GroupSettings::of({});  // of its group
  bool is_share = false;                           // the member is one of a share group
};

struct MemberAnswer {
  LogError error = LogError::none;
  std::string reason{};  // of the error, for people; may be empty
  std::string member_id{};
  int32_t member_epoch = 0;
  int32_t interval_ms = 0;                                  // until the next heartbeat
  std::optional<std::vector<GroupPartition>> assignment{};  // sorted; none: as before
};

// Offsets.

struct PartitionOffset {
  int32_t index = 0;
  int64_t offset = -1;
  int32_t leader_epoch = -1;
  std::string metadata{};
  LogError error = LogError::none;  // in answers
  /// As OffsetCommit has them. Null metadata is empty.
  void fields(auto& io) {
    io(index, offset);
    if (io.version >= 6) io(leader_epoch);
    std::optional<std::string> nullable = std::move(metadata);
    io(nullable);
    metadata = std::move(nullable).value_or("");
  }
};

struct TopicOffsets {
  std::string name;
  std::vector<PartitionOffset> partitions;
};

struct CommitRequest : MemberClaim {
  std::vector<TopicOffsets> topics;
  bool knows_member_epochs = false;  // the sender understands stale_member_epoch
  bool is_share = false;  // they are start offsets of a share group, and their metadata is SharePartition::encode()
};

struct OffsetsRequest {
  std::string group_id;
  std::optional<std::vector<TopicOffsets>> topics{};  // none: all that have offsets
  std::string member_id{};
  int32_t member_epoch = -1;  // below 0: the sender is no member of the new protocol
  bool is_share = false;      // as in CommitRequest; a group of the other kind has no offsets
};

struct OffsetsAnswer {
  LogError error = LogError::none;
  std::vector<TopicOffsets> topics;
};

// Administrators.

inline constexpr const char *classic_group_type = "classic", *assigned_group_type = "consumer",
                            *share_group_type = "share";
/// The state of a group that the broker assigns while a member has not reached its target.
inline constexpr const char* reconciling_state = "Reconciling";

struct DescribedPartitions {
  kafka::Uuid id;
  std::string name;
  std::vector<int32_t> indexes;
};

struct GroupDescription {
  struct Member {
    std::string member_id;
    std::optional<std::string> group_instance_id;
    std::string client_id, client_host;
    kafka::Blob metadata, assignment;  // as in the classic protocol

    // Where the broker assigns.
    bool is_classic = true;
    int32_t epoch = 0;
    std::optional<std::string> rack;
    std::vector<std::string> topics;
    std::string pattern;
    std::vector<DescribedPartitions> assigned, target;
  };
  LogError error = LogError::none;
  std::string state, protocol_type, protocol;
  std::optional<int32_t> epoch;  // where the broker assigns; `protocol` is then its assignor
  std::vector<Member> members;
  bool is_share = false;
};

struct ListedGroup {
  std::string id, protocol_type, state, type;
};

}  // namespace asterism::log
