// The latest changes of the tree, from which nodes fire their clients' watches. It lies in memory only.
#pragma once

#include <deque>

#include "services/keys/zookeeper/zookeeper.pb.h"

namespace asterism::keys::zookeeper {

/// Forgets its oldest changes beyond recent_change_bytes_max.
class ChangeLog {
 public:
  /// It knows of no change up to this zxid.
  explicit ChangeLog(int64_t forgotten_through = 0) : forgotten_through_(forgotten_through) {}

  /// Zxids must not fall.
  void add(proto::Change change);
  void append(ChangeLog later);
  /// No change has a higher zxid.
  int64_t latest() const { return changes_.empty() ? forgotten_through_ : changes_.back().zxid(); }
  /// Whether it has forgotten a change with this zxid. Then it tells none of them.
  bool has_forgotten(int64_t zxid) const { return zxid <= forgotten_through_; }
  /// Adds the changes behind the zxid to the answer, or says there that some are forgotten.
  void tell_after(int64_t zxid, proto::Answer& answer) const;

 private:
  std::deque<proto::Change> changes_;
  size_t bytes_ = 0;
  int64_t forgotten_through_;
};

}  // namespace asterism::keys::zookeeper
