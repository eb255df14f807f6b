// Calls the objects whose timers are due, in the groups that this node leads.
#pragma once

#include <map>
#include <set>

#include "engine/ports/clock.h"
#include "services/applications/objects/call.h"
#include "services/applications/objects/store.h"

namespace asterism::applications::objects {

/// The object's host removes or postpones the timer. The arguments must outlive it.
///
/// It reads due timers in rounds, in the order of their times. An object takes one place, however many timers it has,
/// and yields the place after each timer while other objects wait.
class TimerRunner {
 public:
  /// Objects of one application in one group that run a timer.
  static constexpr size_t places_max = 128;
  using Fire = std::function<Task<Result<Term>>(uint32_t group, Call call)>;

  TimerRunner(Executor& executor, const Clock& clock, Store& store, Fire fire);

 private:
  /// The timers that one round has given to an object.
  struct Place {
    std::vector<Bytes> names;
    size_t bytes = 0;
  };
  /// One scan of the timers that were due at its start.
  struct Round {
    WallTime began{};
    std::optional<Table::DueTimer> last_read{};
  };
  /// The timers of one application in one group.
  struct Lane {
    std::map<Bytes, Place> places;  // by object
    std::optional<Round> round;
    /// Objects that get no more timers in this round, since an earlier one of theirs may still be due.
    std::set<Bytes> deferred;
    bool is_crowded = false;  // the round waits for a free place
    Instant paused_until{};
  };
  using LaneId = std::pair<uint32_t, uint64_t>;

  Task<void> run();
  Duration look(uint32_t group, Table& table, uint64_t application);
  Duration continue_round(LaneId id, Lane& lane, Table& table);
  bool assign(LaneId id, Lane& lane, const std::string& application, const Table::DueTimer& timer);
  Task<void> fire_timers(LaneId id, std::string application, Bytes object);
  Instant now() const { return tasks_.executor().now(); }

  const Clock& clock_;
  Store& store_;
  const Fire fire_;
  std::map<LaneId, Lane> lanes_;  // that have timers in flight, or a pause
  TaskGroup tasks_;
};

}  // namespace asterism::applications::objects
