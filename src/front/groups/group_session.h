// A node's session with one group of a GroupSet: sends its commands in order, one batch at a time. Internal to
// GroupSet.
#pragma once

#include "front/groups/group_caller.h"

namespace asterism::group_set {

/// Commands that come while a batch is in flight form the next one. Used by one core.
class ClientSession {
 public:
  /// The session asks for the group's index before a batch if it has not heard one for so long: see Batch.since.
  static constexpr Duration index_lifetime = 60s;

  struct Command {
    Bytes bytes;
    Instant deadline;
    OneShot<Bytes>::Sender outcome;
    Semaphore::Permit memory;
  };

  /// The caller must outlive it. `id`: random, and never used again.
  ClientSession(Executor& executor, Caller& caller, uint32_t group, uint64_t id)
      : executor_(executor), caller_(caller), group_(group), id_(id), tasks_(executor) {}

  /// The command is dropped if its deadline passes, or its receiver is destroyed, before it is sent.
  void add(Command command);

 private:
  Task<void> run();
  std::vector<Command> next_batch();
  Task<Result<Outcomes>> send(const std::vector<Command>& commands);
  void note_index(uint64_t index);

  Executor& executor_;
  Caller& caller_;
  const uint32_t group_;
  const uint64_t id_;
  uint64_t sequence_ = 0;            // of the latest batch
  uint64_t index_ = 0;               // in the latest reply
  std::optional<Instant> heard_at_;  // when that came
  std::deque<Command> waiting_;
  TaskGroup tasks_;  // run(), while there are commands
};

}  // namespace asterism::group_set
