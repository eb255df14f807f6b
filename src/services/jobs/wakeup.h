// Wakes one task that sleeps, or keeps it from falling asleep.
#pragma once

#include "engine/runtime/channel.h"

namespace asterism::jobs {

class Wakeup {
 public:
  void set() {
    set_ = true;
    waiter_.wake_all();
  }
  Task<void> wait(std::optional<Duration> limit = {}) {
    Executor& executor = co_await current_executor();
    Timer timer(executor);
    if (limit) timer.arm(executor.now() + *limit, [this] { set(); });
    while (!set_) co_await waiter_.wait();
    set_ = false;
  }

 private:
  bool set_ = false;
  WaitQueue waiter_;
};

}  // namespace asterism::jobs
