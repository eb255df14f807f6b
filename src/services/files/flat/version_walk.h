// Goes through all versions of a bucket, with the places of their pieces.
#pragma once

#include <deque>

#include "services/files/flat/groups.h"

namespace asterism::flat {

class VersionWalk {
 public:
  struct Found {
    std::string key;
    Answer answer;
  };

  /// `groups` and `executor` must outlive the walk.
  VersionWalk(Groups& groups, Executor& executor, uint64_t bucket);

  bool has_more() const { return more_ || !listed_.empty(); }
  /// Returns the next batch of versions. Versions that were deleted meanwhile are left out.
  Task<Result<std::vector<Found>>> next();

 private:
  Task<Status> list();

  Groups& groups_;
  Executor& executor_;
  ObjectQuestion query_;
  std::deque<ObjectAnswer::Listed> listed_;
  bool more_ = true;
};

}  // namespace asterism::flat
