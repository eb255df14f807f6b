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
/// A round reads so many timers at a time, and then pauses.
constexpr size_t round_step_timers = 512;
constexpr Duration round_step_pause = 2ms;
/// A round ends early when it has deferred so many objects.
constexpr size_t deferred_objects_max = 1024;
/// Of the names in one Place.
constexpr size_t place_bytes_max = 16 << 10;

}  // namespace

TimerRunner::TimerRunner(Executor& executor, const Clock& clock, Store& store, Fire fire)
    : clock_(clock), store_(store), fire_(std::move(fire)), tasks_(executor) {
  tasks_.spawn(run());
}

Task<void> TimerRunner::run() {
  while (true) {
    const Instant began = now();
    Instant next = Instant::never();
    for (uint32_t group = 0; group < store_.count(); ++group) {
      Table* table = store_.replica(group);
      if (table == nullptr) continue;
      for (const auto& [id, application] : table->applications())
        if (application.no_timer_before != Table::no_timer) next = std::min(next, now() + look(group, *table, id));
    }
    std::erase_if(lanes_,
                  [&](const auto& each) { return each.second.places.empty() && each.second.paused_until <= began; });
    (void)co_await with_deadline(next, woken(store_.timer_news()));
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
  // Reading no timer raises no_timer_before.
  if (!table.due(application, time, 0)) return lane_pause;
  if (stored.no_timer_before > time) return until_first();
  if (!store_.is_leader(group)) return follower_poll;
  if (!lane.round) {
    lane.round = Round{.began = time};
    lane.deferred.clear();
    for (const auto& [object, place] : lane.places) lane.deferred.insert(object);
  }
  return continue_round({group, application}, lane, table);
}

/// Returns when to look again.
Duration TimerRunner::continue_round(LaneId id, Lane& lane, Table& table) {
  ASSERT(lane.round);
  Round& round = *lane.round;
  const auto due = table.due(id.second, round.began, round_step_timers, round.last_read);
  if (!due) return lane_pause;
  const std::string& application = table.applications().at(id.second).usage.name();
  lane.is_crowded = false;
  for (const Table::DueTimer& timer : *due) {
    lane.is_crowded = !assign(id, lane, application, timer);
    if (lane.is_crowded) break;
    round.last_read = timer;
  }
  const bool has_read_all = !lane.is_crowded && due->size() < round_step_timers;
  if (has_read_all || lane.deferred.size() >= deferred_objects_max) lane.round.reset();
  if (has_read_all || lane.is_crowded) return leader_poll;
  lane.paused_until = now() + round_step_pause;
  return round_step_pause;
}

/// Gives the timer to its object, or leaves it for the next round. False if the object must wait for a place.
bool TimerRunner::assign(LaneId id, Lane& lane, const std::string& application, const Table::DueTimer& timer) {
  if (lane.deferred.contains(timer.object)) return true;
  if (!lane.places.contains(timer.object)) {
    if (lane.places.size() == places_max) return false;
    tasks_.spawn(fire_timers(id, application, timer.object));
  }
  Place& place = lane.places[timer.object];
  place.names.push_back(timer.name);
  place.bytes += sizeof(Bytes) + timer.name.size();
  if (place.bytes >= place_bytes_max) lane.deferred.insert(timer.object);
  return true;
}

Task<void> TimerRunner::fire_timers(LaneId id, std::string application, Bytes object) {
  Lane& lane = lanes_.at(id);
  const std::vector<Bytes>& names = lane.places.at(object).names;
  // The round may add names during a call.
  for (size_t fired = 0; fired < names.size();) {
    const Term request = Term::tuple({Term::atom("timer"), Term::binary(names[fired++])});
    const auto outcome = co_await fire_(id.first, {application, object, request});
    if (!outcome) lane.paused_until = now() + lane_pause;
    if (outcome && !lane.is_crowded) continue;
    lane.deferred.insert(object);
    break;
  }
  lane.places.erase(object);
  if (lane.places.empty() || lane.places.size() == places_max / 2) store_.timer_news().wake_all();
}

}  // namespace asterism::applications::objects
