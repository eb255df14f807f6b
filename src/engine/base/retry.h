// Which errors are worth another attempt, and how long to pause before it.
#pragma once

#include <algorithm>
#include <utility>

#include "engine/base/result.h"
#include "engine/base/time.h"

namespace asterism {

/// The request was turned down for now, and nothing was done: any request may be sent again.
inline bool was_turned_down(const Error& error) {
  using enum ErrorCode;
  return error.code == not_leader || error.code == unavailable || error.code == overloaded;
}

/// The answer is missing, and the request may have taken effect.
inline bool may_have_happened(const Error& error) {
  return error.code == ErrorCode::timeout || error.code == ErrorCode::closed;
}

/// The error can pass by itself: a request that does no harm twice may be sent again.
inline bool may_pass(const Error& error) {
  return was_turned_down(error) || may_have_happened(error) || error.code == ErrorCode::wrong_epoch ||
         error.code == ErrorCode::no_space;
}

/// Pauses that double, from the first to the longest.
class Backoff {
 public:
  Backoff(Duration first, Duration longest) : first_(first), longest_(longest) {}

  Duration next() { return std::exchange(next_, std::min(2 * next_, longest_)); }
  /// After a success.
  void reset() { next_ = first_; }

 private:
  Duration first_, longest_;
  Duration next_ = first_;
};

}  // namespace asterism
