// Where the time of one event loop goes: to which account, and to what when the loop is held.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "engine/base/work.h"
#include "engine/ports/clock.h"

namespace asterism {

/// Tasks and timers are charged to the account under which they were made. The clock is read only where the account
/// changes, or an operation was named.
class LoopMeter {
 public:
  static constexpr size_t accounts_max = 32;
  /// Of processor time, in one turn of the loop.
  static constexpr Duration hold_least = 50ms;
  static constexpr Duration slow_request_least = 50ms, slow_requests_kept_for = 60s;
  static constexpr size_t slow_requests_max = 5;

  struct Timed {
    LoopAccount account = 0;
    std::string operation{};  // may be empty
    Duration time{0};
    Instant ended{};
  };

  /// The clock must outlive it.
  explicit LoopMeter(const Clock& clock) : clock_(clock) {}

  /// What runs from now on is charged to this account, up to the end of the executor's step.
  void charge(LoopAccount account) {
    if (account != thread_work.account || !thread_work.operation.empty()) begin_part(account);
  }
  /// It includes the time for which the thread was blocked or preempted.
  Duration time_of(LoopAccount account) const { return times_[account]; }
  /// Called after a turn that held the loop, with its processor time, and the account and operation of its longest
  /// part.
  void on_hold(std::function<void(const Timed&)> listener) { on_hold_ = std::move(listener); }

  /// A request of the present account was answered after this time.
  void note_request(std::string_view operation, Duration time);
  /// The slowest first.
  std::vector<Timed> slow_requests() const;

  // For the executor.

  void begin_turn(Instant now);
  void end_turn();

 private:
  void begin_part(LoopAccount account);
  void report_hold();

  const Clock& clock_;
  std::array<Duration, accounts_max> times_{};
  bool is_in_turn_ = false;
  Instant turn_began_, part_began_;
  Timed longest_part_;
  Instant sampled_at_;
  Duration sampled_thread_time_{0};
  std::function<void(const Timed&)> on_hold_;
  std::vector<Timed> slow_requests_;
};

/// Charges an account until its destruction. Not across a co_await.
class ChargedTo {
 public:
  ChargedTo(LoopMeter& meter, LoopAccount account) : meter_(meter) { meter_.charge(account); }
  ChargedTo(const ChargedTo&) = delete;
  ~ChargedTo() { meter_.charge(before_); }

 private:
  LoopMeter& meter_;
  const LoopAccount before_ = thread_work.account;
};

}  // namespace asterism
