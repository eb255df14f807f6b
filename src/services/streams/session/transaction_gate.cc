#include "services/streams/session/transaction_gate.h"

#include "engine/runtime/timeout.h"

namespace asterism::streams::session {

Task<void> TransactionGate::Pass::enter(Instant deadline) {
  (void)co_await with_deadline(deadline, take_turn());
  has_entered_ = true;
}

Task<Status> TransactionGate::Pass::take_turn() {
  const Semaphore::Permit is_first = co_await gate_.line_.acquire();
  while (gate_.holder_ != nullptr && gate_.executor_.now() < gate_.ends_at_)
    (void)co_await with_deadline(gate_.ends_at_, woken(gate_.left_));
  gate_.holder_ = this;
  gate_.began_at_ = gate_.executor_.now();
  keep_turn(idle_max);
  co_return Status();
}

void TransactionGate::Pass::keep_turn(Duration time) {
  if (gate_.holder_ == this) gate_.ends_at_ = std::min(gate_.executor_.now() + time, gate_.began_at_ + turn_max);
}

void TransactionGate::Pass::leave() {
  has_entered_ = false;
  if (gate_.holder_ != this) return;
  gate_.holder_ = nullptr;
  gate_.left_.wake_all();
}

}  // namespace asterism::streams::session
