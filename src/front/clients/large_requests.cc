#include "front/clients/large_requests.h"

#include "engine/base/memory_allowance.h"

namespace asterism {

Task<void> LargeRequests::Claim::wait() {
  while (is_waiting_) co_await requests_->changed_.wait();
}

Task<void> LargeRequests::await_demand() {
  may_begin_turn_ = false;
  while (line_.empty()) co_await changed_.wait();
}

Task<void> LargeRequests::give_turn() {
  may_begin_turn_ = true;
  admit_waiting();
  may_begin_turn_ = false;
  while (has_turn_ != nullptr) co_await changed_.wait();
}

bool LargeRequests::change(Claim& claim, uint64_t bytes) {
  claim.wanted_ = bytes > small_bytes_max ? bytes : 0;
  if (!claim.is_large()) {
    if (std::exchange(claim.is_waiting_, false)) line_.remove(&claim);
    if (has_turn_ == &claim) has_turn_ = nullptr;
    share(claim, 0);
    admit_waiting();
  } else if (has_turn_ == &claim) {
    plan_lapse();
  } else if (!claim.is_waiting_ && !try_admit(claim)) {
    claim.is_waiting_ = true;
    line_.push_back(&claim);
    changed_.wake_all();
  }
  return !claim.is_waiting_;
}

void LargeRequests::move(Claim& from, Claim& to) {
  ASSERT(!from.is_waiting_);
  to.wanted_ = std::exchange(from.wanted_, 0);
  to.shared_ = std::exchange(from.shared_, 0);
  if (has_turn_ == &from) has_turn_ = &to;
}

bool LargeRequests::try_admit(Claim& claim) {
  if (shared_bytes_ - claim.shared_ + claim.wanted_ <= shared_bytes_max_) {
    share(claim, claim.wanted_);
    return true;
  }
  if (has_turn_ != nullptr || !may_begin_turn_) return false;
  share(claim, 0);
  has_turn_ = &claim;
  turn_began_ = executor_.now();
  plan_lapse();
  return true;
}

void LargeRequests::admit_waiting() {
  line_.remove_if([this](Claim* claim) {
    claim->is_waiting_ = !try_admit(*claim);
    return !claim->is_waiting_;
  });
  changed_.wake_all();
}

void LargeRequests::share(Claim& claim, uint64_t bytes) {
  shared_bytes_ = shared_bytes_ - claim.shared_ + bytes;
  claim.shared_ = bytes;
}

/// The bytes of a request whose turn has lapsed do not count until it asks for more.
void LargeRequests::plan_lapse() {
  // On a busy node the request may be slow although its client is not, and overlapping ones would add to the memory.
  constexpr Duration grace_near_budget = 15s;
  const auto end_of_turn = [this, grace_near_budget] {
    const Duration grace = memory_allowance < whole_memory_allowance ? grace_near_budget : Duration::zero();
    return turn_began_ + turn_time(has_turn_->wanted_) + grace;
  };
  lapse_.arm(end_of_turn(), [this, end_of_turn] {
    if (has_turn_ != nullptr && executor_.now() < end_of_turn()) return plan_lapse();
    has_turn_ = nullptr;
    admit_waiting();
  });
}

}  // namespace asterism
