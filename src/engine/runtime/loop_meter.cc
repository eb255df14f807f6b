#include "engine/runtime/loop_meter.h"

#include <algorithm>
#include <utility>

#include "engine/base/assert.h"

namespace asterism {

/// Reading the thread's time is a system call. A hold is reported too short by this at most.
constexpr Duration thread_time_sampled_every = 10ms;
/// Shorter parts are not named, which saves copying their names.
constexpr Duration named_part_least = 500us;
constexpr size_t operation_bytes_max = 64;

void LoopMeter::begin_turn(Instant now) {
  is_in_turn_ = true;
  turn_began_ = part_began_ = now;
  longest_part_.time = {};
  if (!on_hold_ || now - sampled_at_ < thread_time_sampled_every) return;
  sampled_at_ = now;
  sampled_thread_time_ = clock_.thread_time();
}

void LoopMeter::begin_part(LoopAccount account) {
  ASSERT(account < accounts_max);
  const LoopAccount ended = std::exchange(thread_work.account, account);
  const std::string_view operation = std::exchange(thread_work.operation, {});
  if (!is_in_turn_) return;
  const Instant now = clock_.now();
  const Duration time = now - std::exchange(part_began_, now);
  times_[ended] += time;
  if (time <= longest_part_.time) return;
  longest_part_.time = time;
  longest_part_.account = ended;
  longest_part_.operation.clear();
  if (time >= named_part_least) longest_part_.operation = operation;
}

void LoopMeter::end_turn() {
  begin_part(0);
  is_in_turn_ = false;
  if (part_began_ - turn_began_ > hold_least && on_hold_) report_hold();
}

void LoopMeter::report_hold() {
  const Duration before_turn = turn_began_ - sampled_at_;
  const Duration time = clock_.thread_time() - sampled_thread_time_ - before_turn;
  if (time <= hold_least) return;  // it has waited for the disk or for a processor
  on_hold_(
      {.account = longest_part_.account, .operation = longest_part_.operation, .time = time, .ended = part_began_});
}

static void forget_old(std::vector<LoopMeter::Timed>& requests, Instant now) {
  std::erase_if(requests, [now](const auto& each) { return now - each.ended > LoopMeter::slow_requests_kept_for; });
}

void LoopMeter::note_request(std::string_view operation, Duration time) {
  if (time < slow_request_least) return;
  const Instant now = clock_.now();
  forget_old(slow_requests_, now);
  // On an overloaded node every request is slow.
  if (slow_requests_.size() == slow_requests_max && time <= slow_requests_.back().time) return;
  const auto place = std::ranges::upper_bound(slow_requests_, time, std::greater(), &Timed::time);
  slow_requests_.insert(place, {.account = thread_work.account,
                                .operation = std::string(operation.substr(0, operation_bytes_max)),
                                .time = time,
                                .ended = now});
  if (slow_requests_.size() > slow_requests_max) slow_requests_.pop_back();
}

std::vector<LoopMeter::Timed> LoopMeter::slow_requests() const {
  std::vector<Timed> recent = slow_requests_;
  forget_old(recent, clock_.now());
  return recent;
}

}  // namespace asterism
