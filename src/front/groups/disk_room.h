// Keeps room on a node's disk for compacting the state store, and compacts it after deletions when that room is needed.
#pragma once

#include "engine/cluster/member.h"

namespace asterism {

/// Used by one core. The member must outlive it.
class DiskRoom {
 public:
  explicit DiskRoom(Member& member) : member_(member), tasks_(member.ports.executor) {}

  bool is_lacking() const { return member_.lacks_disk_room(); }
  /// A replica on this node has changed. While room is lacking that may have been a deletion, whose disk the store
  /// would free only as it is written.
  void note_change();
  void stop() { tasks_.cancel(); }

 private:
  Task<void> reclaim();

  Member& member_;
  bool has_changed_ = false;
  TaskGroup tasks_;
};

}  // namespace asterism
