// Calls the objects whose timers are due, in the groups that this node leads.
#pragma once

#include <set>

#include "engine/ports/clock.h"
#include "services/applications/objects/call.h"
#include "services/applications/objects/store.h"

namespace asterism::applications::objects {

/// The object's host removes or postpones the timer. The arguments must outlive it.
class TimerRunner {
 public:
  /// Of one application in one group.
  static constexpr size_t in_flight_max = 128;
  using Fire = std::function<Task<Result<Term>>(uint32_t group, Call call)>;

  TimerRunner(Executor& executor, const Clock& clock, Store& store, Fire fire);

 private:
  /// The timers of one application in one group.
  struct Lane {
    std::set<Table::DueTimer> in_flight;
    Instant paused_until{};
  };
  using LaneId = std::pair<uint32_t, uint64_t>;

  Task<void> run();
  Duration look(uint32_t group, Table& table, uint64_t application);
  Task<void> fire(LaneId id, std::string application, Table::DueTimer timer);
  Instant now() const { return tasks_.executor().now(); }

  const Clock& clock_;
  Store& store_;
  const Fire fire_;
  std::map<LaneId, Lane> lanes_;  // that have timers in flight, or pause
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
