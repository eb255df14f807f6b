// The state machine: znodes and sessions. It does no I/O but on its map, and has no clock.
#pragma once

#include "engine/base/defects.h"
#include "services/keys/zookeeper/draft.h"

namespace asterism::keys::zookeeper {

using Sessions = std::map<int64_t, proto::Session>;

/// Keeps the head, the sessions and the latest changes in memory, and no znode. Errors of all calls: corrupt, io.
class Tree {
 public:
  /// Has take() called with Command.reap of the path at that time, in place of an earlier one. None cancels it.
  using SetTimer = std::function<Status(BytesView path, std::optional<int64_t> at_ms)>;
  /// Restarts the session's timeout. False if it is too late.
  using Renew = std::function<bool(int64_t session)>;

  /// The map must outlive it.
  Tree(OrderedMap& map, SetTimer set_timer, Defects defects)
      : map_(map), set_timer_(std::move(set_timer)), defects_(std::move(defects)) {}

  /// Reads what it keeps in memory. Errors also: unsupported (a later format).
  Status load();
  /// What ZooKeeper would refuse is no error, but the outcome's code. Errors also: unsupported; those of
  /// Draft::restore.
  Result<proto::Outcome> take(const proto::Command& command, int64_t now_ms);
  /// None while the question waits for a change. Errors also: those of Reader::browse.
  Result<std::optional<proto::Answer>> answer(const proto::Question& question, const Renew& renew) const;

  const proto::Head& head() const { return head_; }
  const Sessions& sessions() const { return sessions_; }
  int64_t latest_change() const { return changes_.latest(); }

 private:
  Draft begin() const { return {map_, head_, now_ms_}; }
  Status commit(Draft draft);
  Code check_session(const proto::Caller& caller) const;

  Status plant();
  Result<proto::Outcome> dispatch(const proto::Command& command);
  Result<proto::Outcome> attach(const proto::Command::Attach& wanted);
  Result<proto::Outcome> write(const proto::Command::Write& wanted);
  Result<proto::Outcome> end_session(int64_t id);
  Result<proto::Outcome> take_over(uint64_t timekeeper);
  Result<proto::Outcome> reap(BytesView path);
  Result<proto::Outcome> sweep(const proto::Command::Sweep& wanted);
  Result<proto::Outcome> restore(const proto::Command::Restore& wanted);

  OrderedMap& map_;
  const SetTimer set_timer_;
  const Defects defects_;
  proto::Head head_;
  Sessions sessions_;
  ChangeLog changes_;
  int64_t now_ms_ = 0;  // of the command that is being applied
};

}  // namespace asterism::keys::zookeeper
