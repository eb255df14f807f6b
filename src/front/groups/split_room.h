// Whether the disks have room for the copy that a split makes. Internal to GroupSet.
#pragma once

#include "front/groups/group_directory.h"

namespace asterism::group_set {

/// What the node can store before Member::lacks_disk_room() holds.
uint64_t room_bytes(Member& member);

/// Of one replica, while it leads the parent. It measures and asks in the background. Used by one core.
class SplitRoom {
 public:
  /// All must outlive it.
  SplitRoom(Member& member, const DirectorySection& directory, RpcMethod method, const GroupMachine& parent);

  /// Whether the next records may be copied. False until the first check has ended.
  bool allows_copy();
  /// The node that lacks room, in an operator's words; or empty.
  std::string_view lack() const { return depth_ == parent_.depth() ? std::string_view(known_.lack) : ""; }

 private:
  struct Known {
    uint64_t bytes = 0;  // that were not copied yet when they were measured
    Instant measure_at{}, check_at{};
    bool is_admitted = false;  // the nodes have had room for all of `bytes`
    bool has_room = false;
    std::string lack{};
  };

  Task<void> check();
  Task<Status> measure();
  Task<Result<std::string>> find_lack(uint64_t needed_bytes);

  Member& member_;
  const DirectorySection& directory_;
  const RpcMethod method_;
  const GroupMachine& parent_;
  uint32_t depth_ = 0;  // of the parent, before the split that `known_` is about
  Known known_;
  TaskGroup tasks_;
};

}  // namespace asterism::group_set
