// The event loop's scheduler: queues of ready work, and timers for later work. One per core, shared by both runtimes.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "engine/runtime/agreed_clock.h"
#include "engine/runtime/loop_meter.h"

namespace asterism {

class Executor;

/// Something that can be queued to run. Intrusive: queueing allocates nothing, and destroying it takes it off the
/// queue, which is what makes destroying a coroutine frame a safe way to cancel it.
class Ready {
 public:
  Ready() = default;
  Ready(const Ready&) = delete;
  Ready& operator=(const Ready&) = delete;

  bool queued() const { return next_ != nullptr; }
  /// Takes it off the queue; nothing happens where it is not queued.
  void unqueue();

 protected:
  ~Ready() { unqueue(); }

 private:
  friend class Executor;
  virtual void run() = 0;

  Ready* next_ = nullptr;
  Ready* previous_ = nullptr;
  const LoopAccount account_ = thread_work.account;
};

/// Calls a function once at or after an instant, unless it is cancelled, armed anew or destroyed before.
class Timer {
 public:
  explicit Timer(Executor& executor) : executor_(executor) {}
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;
  ~Timer() {
    if (armed()) cancel();
  }

  void arm(Instant at, std::move_only_function<void()> function);
  void cancel();
  bool armed() const { return index_ != not_armed; }

 private:
  friend class Executor;
  static constexpr size_t not_armed = SIZE_MAX;

  Executor& executor_;
  std::move_only_function<void()> function_;
  size_t index_ = not_armed;
  LoopAccount account_ = 0;
};

/// Runs ready work, first in first out in each of four queues, and keeps the timers. Driven by a runtime; used by
/// one core only.
class Executor {
 public:
  /// The clock must outlive the executor, and the executor everything queued or armed in it.
  explicit Executor(const Clock& clock);
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;
  ~Executor();

  const Clock& clock() const { return clock_; }
  AgreedClock& agreed_clock() { return clock_; }
  Instant now() const { return clock_.now(); }
  LoopMeter& meter() { return meter_; }

  /// Queues `ready`, which must not be queued already.
  void post(Ready& ready);
  /// The same for work that gains by being batched, as answers to be sent together do: it runs once the
  /// runtime has polled for new work and that work has run, or before anything behind or long. It posts none of
  /// its kind.
  void post_last(Ready& ready);
  /// The same for work that has had its turn and has more to do: it runs while nothing else is ready, and after every
  /// `others_first` others where something always is.
  void post_behind(Ready& ready);
  static constexpr size_t others_first = 8;
  /// The steps that such work counts for in run().
  static constexpr size_t steps_of_a_turn = 8;
  /// The same for work that holds the core for long, a millisecond say: each run() ends with one of these, however many
  /// wait, and the runtime looks for new work before the next. The accounts take turns, so a service with much long
  /// work gets no more of the loop than one with little.
  void post_long(Ready& ready);

  /// Long work gives way after this time, or after as many units of work as take so long (engine/base/work.h).
  static constexpr Duration slice_time = 1ms;
  uint64_t slice_work() const { return slice_work_; }
  /// For tests: with a small number, fibers give way wherever they can.
  void set_slice_work(uint64_t units) { slice_work_ = units; }

  /// Whether nothing that was posted waits for its turn.
  bool alone() const { return line_.empty(); }

  // For the runtime that drives this executor.

  /// Fires the timers that are due and runs ready work, until nothing but long things is or `most` things were run,
  /// and one long thing. Returns how many were.
  size_t run(size_t most);
  bool idle() const { return line_.empty() && last_.empty() && behind_.empty() && !has_long(); }
  /// When the earliest timer is due.
  std::optional<Instant> next_deadline() const;
  /// Called when work appears while run() is not running: something was posted, or a timer became the earliest.
  void on_work(std::move_only_function<void()> wake) { wake_ = std::move(wake); }

 private:
  friend class Fiber;
  friend class Timer;
  struct Armed {
    Instant at;
    uint64_t sequence;
    Timer* timer;
    bool operator<(const Armed& other) const { return at != other.at ? at < other.at : sequence < other.sequence; }
  };
  struct Line final : Ready {
    Line();
    ~Line();
    bool empty() const { return next_ == this; }
    void push(Ready& ready);
    void run() override {}
  };

  Line& next_line();
  bool has_long() const { return may_have_long_ && next_long_account(); }
  std::optional<LoopAccount> next_long_account() const;
  size_t run_long();
  void add(Line& line, Ready& ready);
  void run_first(Line& line);
  size_t run_last();
  void fire_due_timers(Instant now);
  void insert(Timer& timer, Instant at);
  void erase(Timer& timer);
  void place(size_t index, Armed armed);
  void sift_up(size_t index);
  void sift_down(size_t index);
  void wake() {
    if (!running_ && wake_) wake_();
  }

  AgreedClock clock_;
  LoopMeter meter_{clock_};
  uint64_t slice_work_ = slice_time / work_unit;
  const SuspendableWork* holder_of_much_memory_ = nullptr;
  Line line_, last_, behind_;
  bool may_have_long_ = false;  // work that is cancelled leaves its line unnoticed
  LoopAccount last_long_account_ = 0;
  size_t since_behind_ = 0;
  std::vector<Armed> heap_;
  uint64_t next_sequence_ = 0;
  bool running_ = false;
  std::move_only_function<void()> wake_;
  std::array<Line, LoopMeter::accounts_max> long_;  // by account
};

}  // namespace asterism
