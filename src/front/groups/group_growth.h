// Splits the groups of a GroupSet, one after the other, until there are enough, and gives each node one to lead.
// Internal to GroupSet.
#pragma once

#include "front/groups/group_caller.h"

namespace asterism::group_set {

/// The leader of the metadata log grows the set by itself. Any node may repeat any step. Used by one core.
class Growth {
 public:
  /// The arguments must outlive this object.
  Growth(Member& member, const GroupSet::Options& options, DirectorySection& directory, Caller& caller);

  /// See GroupSet::grow_to().
  Task<Status> grow_to(uint32_t count, Instant deadline);
  /// See GroupSet::problems().
  Task<std::vector<Problem>> problems();

 private:
  bool lacks_groups() const;
  bool lacks_spread() const;
  Task<void> run();
  Task<Status> spread(Instant deadline);
  Task<Status> add_group(uint32_t index, Instant deadline);
  Task<Status> split(uint32_t parent, uint32_t depth, Instant deadline);

  Member& member_;
  const GroupSet::Options& options_;
  DirectorySection& directory_;
  Caller& caller_;
  /// The group count and the membership version for which this node last spread the leaders. It spreads them once for
  /// each such pair, so that it does not undo the balancing by load.
  std::pair<uint32_t, uint64_t> spread_for_;
  TaskGroup tasks_;
};

}  // namespace asterism::group_set
