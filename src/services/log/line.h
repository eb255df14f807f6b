// Lets tasks that wait in between take effect in the order in which they began.
#pragma once

#include <list>

#include "engine/runtime/channel.h"

namespace asterism::log {

class Line {
 public:
  /// With `keeps_abandoned` it has a planted bug.
  explicit Line(bool keeps_abandoned) : keeps_abandoned_(keeps_abandoned) {}

  bool is_empty() const { return turns_.empty(); }

  /// A task's place in the line, which it leaves however it ends.
  class Turn {
   public:
    explicit Turn(Line& line) : line_(line), place_(line.turns_.insert(line.turns_.end(), this)) {}
    Turn(const Turn&) = delete;
    ~Turn() {
      if (line_.keeps_abandoned_ && !has_come()) {
        *place_ = nullptr;
        return;
      }
      line_.turns_.erase(place_);
      line_.moved_.wake_all();
    }
    bool has_come() const { return line_.turns_.front() == this; }
    /// `while (!turn.has_come()) co_await turn.wait();`
    WaitQueue::Waiter wait() const { return line_.moved_.wait(); }

   private:
    Line& line_;
    const std::list<Turn*>::iterator place_;
  };

 private:
  const bool keeps_abandoned_;
  std::list<Turn*> turns_;
  WaitQueue moved_;
};

}  // namespace asterism::log
