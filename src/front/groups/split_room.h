// Whether the disks have room for the copy that a split makes. Internal to GroupSet.
#pragma once

#include "front/groups/group_directory.h"

namespace asterism::group_set {

/// Returns how many more bytes the node can store before Member::lacks_disk_room() holds.
uint64_t room_bytes(Member& member);

/// Used by the replica that leads the parent group, on one core. Measures the copy and asks nodes in the background.
class SplitRoom {
 public:
  /// The arguments must outlive this object.
  SplitRoom(Member& member, const DirectorySection& directory, RpcMethod method, const GroupMachine& parent);

  /// Whether the next records may be copied. False until the first check has ended.
  bool allows_copy();
  /// Returns a message for the operator that names the node that lacks room, or an empty string.
  std::string_view lack() const { return depth_ == parent_.depth() ? std::string_view(known_.lack) : ""; }

 private:
  struct Known {
    uint64_t bytes = 0;  // the size of the records that were not yet copied at the last measurement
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
  uint32_t depth_ = 0;  // the parent's depth before the split that `known_` is about
  Known known_;
  TaskGroup tasks_;
};

}  // namespace asterism::group_set
