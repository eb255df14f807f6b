// What is stored of the members of a group that the broker assigns.
#pragma once

#include "services/log/groups/requests.h"

namespace asterism::log {

/// A share group is stored as one that the broker assigns with this assignor, which no consumer can choose.
inline constexpr const char* share_assignor = "simple";

/// What a member has said of itself.
struct MemberProfile {
  std::string id;
  std::optional<std::string> instance_id, rack;
  std::string client_id, client_host;
  int32_t session_ms = 0, rebalance_ms = 0;
  std::vector<std::string> topics;       // sorted, each once
  std::string pattern;                   // empty: none
  std::vector<std::string> matched;      // the topics that match the pattern and that the member may see, sorted
  std::string assignor;                  // empty: no preference
  std::vector<GroupProtocol> protocols;  // empty unless the member uses the classic protocol
  void fields(auto& io) {
    io(id, instance_id, rack, client_id, client_host, session_ms, rebalance_ms, topics, pattern, matched, assignor,
       protocols);
  }
  bool operator==(const MemberProfile&) const = default;
  bool is_classic() const { return !protocols.empty(); }
  /// Approximate size in memory; the encoding is smaller.
  size_t bytes() const;
};

struct OwnedPartition {
  GroupPartition partition;
  int32_t since_epoch = 0;  // the member's epoch when it got the partition
  void fields(auto& io) { io(partition, since_epoch); }
};

struct AssignedMember {
  MemberProfile profile;
  int32_t epoch = 0;
  int32_t previous_epoch = 0;            // the member still has it if the answer with `epoch` was lost
  bool is_away = false;                  // a static member that has stopped; its partitions wait for its successor
  std::vector<OwnedPartition> assigned;  // what it is told to read, sorted
  std::vector<OwnedPartition> revoking;  // what it may still read and must give up, sorted
  void fields(auto& io) { io(profile, epoch, previous_epoch, is_away, assigned, revoking); }
};

/// One or more steps of a group. It names only the members that changed.
struct AssignedChange {
  int32_t epoch = 0;
  std::string assignor;
  std::vector<std::string> removed;     // applied first
  std::vector<AssignedMember> members;  // new ones, or in place of those with their ids
  void fields(auto& io) { io(epoch, assignor, removed, members); }
  void append(AssignedChange later);
  /// By how much it may make what is stored grow.
  size_t bytes() const;
};

}  // namespace asterism::log
