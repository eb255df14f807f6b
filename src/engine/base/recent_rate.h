// How much of something happens in a second, lately. Pure, and without a timer.
#pragma once

#include <cmath>

#include "engine/base/time.h"

namespace asterism {

/// What was added five seconds ago counts 1/e.
class RecentRate {
 public:
  void add(Instant now, double amount) {
    sum_ = sum_at(now) + amount;
    at_ = now;
  }
  double per_second(Instant now) const { return sum_at(now) / memory_s; }

 private:
  static constexpr double memory_s = 5;

  double sum_at(Instant now) const {
    return sum_ * std::exp(-std::chrono::duration<double>(now - at_).count() / memory_s);
  }

  double sum_ = 0;
  Instant at_;
};

}  // namespace asterism
