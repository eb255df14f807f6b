#include "services/applications/objects/timer_runner.h"

#include "engine/runtime/timeout.h"

namespace asterism::applications::objects {

namespace {

/// While a timer is overdue: a follower may become the leader, and a leader's next timer may become due.
constexpr Duration follower_poll = 250ms, leader_poll = 50ms;
/// After a call that has not reached its handler, as when the application is stopped.
constexpr Duration lane_pause = 1s;
/// The wall clock may step.
constexpr Duration timer_sleep_max = 10s;

Task<Status> wait_for(WaitQueue& news) {
  co_await news.wait();
  co_return Status();
}

}  // namespace

TimerRunner::TimerRunner(Executor& executor, const Clock& clock, Store& store, Fire fire)
    : clock_(clock), store_(store), fire_(std::move(fire)), tasks_(executor) {
  tasks_.spawn(run());
}

Task<void> TimerRunner::run() {
  while (true) {
    std::erase_if(lanes_,
                  [&](const auto& each) { return each.second.in_flight.empty() && each.second.paused_until <= now(); });
    Instant next = Instant::never();
    for (uint32_t group = 0; group < Store::groups; ++group) {
      Table* table = store_.replica(group);
      if (table == nullptr) continue;
      for (const auto& [id, application] : table->applications())
        if (application.no_timer_before != Table::no_timer) next = std::min(next, now() + look(group, *table, id));
    }
    (void)co_await with_deadline(next, wait_for(store_.timer_news()));
  }
}

/// Fires what is due, and returns when to look again.
Duration TimerRunner::look(uint32_t group, Table& table, uint64_t application) {
  const Table::Application& stored = table.applications().at(application);
  const WallTime time = clock_.wall_now();
  const auto until_first = [&] { return std::min(stored.no_timer_before.us - time.us, timer_sleep_max / 1us) * 1us; };
  if (stored.no_timer_before > time) return until_first();

  Lane& lane = lanes_[{group, application}];
  if (now() < lane.paused_until) return lane.paused_until - now();
  // The scan passes the timers in flight, so it waits until it can find as many others.
  if (lane.in_flight.size() > in_flight_max / 2) return leader_poll;
  const bool leads = store_.is_leader(group);
  const auto due = table.due(application, time, leads ? in_flight_max : 0);
  if (!due) return lane_pause;
  for (const Table::DueTimer& timer : *due)
    if (lane.in_flight.size() < in_flight_max && lane.in_flight.insert(timer).second)
      tasks_.spawn(fire({group, application}, stored.usage.name(), timer));
  if (stored.no_timer_before > time) return until_first();
  return leads ? leader_poll : follower_poll;
}

Task<void> TimerRunner::fire(LaneId id, std::string application, Table::DueTimer timer) {
  const Term request = Term::tuple({Term::atom("timer"), Term::binary(timer.name)});
  const auto outcome = co_await fire_(id.first, {std::move(application), timer.object, request});
  Lane& lane = lanes_.at(id);
  lane.in_flight.erase(timer);
  if (!outcome) lane.paused_until = now() + lane_pause;
  if (lane.in_flight.empty() || lane.in_flight.size() == in_flight_max / 2) store_.timer_news().wake_all();
}

}  // namespace asterism::applications::objects
