// Lets the large transactions of a node grow and commit one at a time.
#pragma once

#include "engine/runtime/channel.h"

namespace asterism::streams::session {

/// A transaction waits once at most. One that idles or takes long loses its turn to the next, and goes on beside it.
/// Used by one core.
class TransactionGate {
 public:
  /// A turn ends after so long without a change, and so long after it began.
  static constexpr Duration idle_max = 5s, turn_max = 30s;

  explicit TransactionGate(Executor& executor) : executor_(executor) {}

  /// One transaction's. The gate must outlive it.
  class Pass {
   public:
    explicit Pass(TransactionGate& gate) : gate_(gate) {}
    Pass(const Pass&) = delete;
    ~Pass() { leave(); }

    bool has_entered() const { return has_entered_; }
    /// Waits for the turn. At the deadline it enters without one.
    Task<void> enter(Instant deadline);
    /// The transaction does not count as idle for so long.
    void keep_turn(Duration time);
    /// Afterwards it can enter again.
    void leave();

   private:
    Task<Status> take_turn();

    TransactionGate& gate_;
    bool has_entered_ = false;
  };

 private:
  Executor& executor_;
  Semaphore line_{1};  // the first of those that wait has it
  const Pass* holder_ = nullptr;
  Instant began_at_, ends_at_;  // of the holder's turn
  WaitQueue left_;
};

}  // namespace asterism::streams::session
