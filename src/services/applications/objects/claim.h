// A group's state as its holder reads and writes it, in one epoch.
#pragma once

#include "services/applications/objects/store.h"

namespace asterism::applications::objects {

/// The store must outlive it, and it must outlive its tasks.
class Claim {
 public:
  static constexpr Duration request_limit = 10s;

  /// `head`: the outcome of the command `claim`.
  Claim(Store& store, Executor& executor, uint32_t group, const proto::Head& head)
      : store_(store), executor_(executor), group_(group), claimed_(head), writes_(head.writes()) {}

  uint32_t group() const { return group_; }
  uint64_t epoch() const { return claimed_.epoch(); }
  /// A group does not split while it is claimed.
  bool owns(BytesView object) const { return objects::owns(claimed_, object); }
  /// Another node has claimed the group, or a write has no outcome. Only a new epoch keeps such a write from taking
  /// effect later, so all further requests fail.
  bool is_lost() const { return is_lost_; }

  /// Sees every write that has ended. It is current only while the holder has its lease.
  Task<Result<proto::Answer>> ask(proto::Question question);
  /// Writes take effect in the order in which their tasks start.
  Task<Status> write(uint64_t application, std::string name, proto::Object change);
  /// Succeeds if no other claim had been made when it was called. Errors: wrong_epoch, timeout.
  Task<Status> confirm(Instant deadline);

 private:
  Status check() const;

  Store& store_;
  Executor& executor_;
  const uint32_t group_;
  const proto::Head claimed_;
  uint64_t writes_;  // Head::writes after its latest write
  bool is_lost_ = false;
};

}  // namespace asterism::applications::objects
