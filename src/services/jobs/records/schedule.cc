#include "services/jobs/records/schedule.h"

#include <algorithm>

namespace asterism::jobs {
namespace {

constexpr uint64_t backup_ms_min = 5000;

class Scheduler {
 public:
  Scheduler(const LiveJob& live, size_t most, NodeReports& nodes) : live_(live), most_(most), nodes_(nodes) {
    for (const auto& [node, report] : nodes)
      for (const proto::Attempt& attempt : report.attempts())
        if (attempt.job() == live.job.id() && !is_obsolete(live, attempt)) running_[attempt.task()].push_back(attempt);
  }

  std::vector<proto::Attempt> run(const Spec& spec, const std::set<uint32_t>& resting) {
    const uint32_t maps = live_.job.maps();
    std::vector<uint32_t> reduces, waiting;
    for (uint32_t task = maps; task < live_.tasks.size(); ++task)
      if (!live_.tasks[task].has_done() && !running_.contains(task)) reduces.push_back(task);
    bool mapping = false;
    for (uint32_t task = 0; task < maps; ++task) {
      if (has_output(task, reduces)) continue;
      mapping = true;
      if (!running_.contains(task)) waiting.push_back(task);
    }
    if (!mapping) waiting = reduces;
    std::erase_if(waiting, [&](uint32_t task) { return resting.contains(task); });
    for (const bool near_only : {true, false})
      std::erase_if(waiting, [&](uint32_t task) { return start(task, near_only); });
    if (waiting.empty() && (mapping ? spec.map : spec.reduce).backups)
      start_backups(mapping, spec.backup_after_ms, resting);
    return std::move(started_);
  }

 private:
  bool is_readable(const proto::Copy& copy) const { return !copy.lost() && nodes_.contains(copy.node()); }

  bool has_output(uint32_t task, const std::vector<uint32_t>& reduces) {
    if (!live_.tasks[task].has_done()) return false;
    const auto& copies = live_.tasks[task].done().copies();
    if (copies.empty()) return true;
    std::set<int>& needed = first_copies_[copies.size()];
    if (needed.empty())
      for (const uint32_t reduce : reduces) needed.insert(static_cast<int>(reduce - live_.job.maps()) % copies.size());
    return std::ranges::all_of(needed, [&](int first) {
      return is_readable(copies[first]) || is_readable(copies[(first + 1) % copies.size()]);
    });
  }

  /// A reduce task's input lies where the first map task has sent it, unless nodes have come or gone.
  bool is_near(uint32_t task, uint32_t node) const {
    const uint32_t maps = live_.job.maps();
    if (task < maps) return live_.split_nodes[task].empty() || std::ranges::count(live_.split_nodes[task], node);
    if (maps == 0 || live_.tasks[0].done().copies().empty()) return true;
    const auto& copies = live_.tasks[0].done().copies();
    const auto partition = static_cast<int>(task - maps);
    return copies[partition % copies.size()].node() == node || copies[(partition + 1) % copies.size()].node() == node;
  }

  bool start(uint32_t task, bool near_only, uint32_t except = 0) {
    if (started_.size() >= most_) return false;
    uint32_t best = 0;
    int most_free = 0;
    for (const auto& [node, report] : nodes_) {
      const int free = static_cast<int>(report.slots()) - report.attempts_size();
      if (free <= most_free || node == except) continue;
      if (near_only && (!is_near(task, node) || node == live_.tasks[task].failed_node())) continue;
      best = node;
      most_free = free;
    }
    if (best == 0) return false;
    proto::Attempt& attempt = started_.emplace_back();
    attempt.set_job(live_.job.id());
    attempt.set_task(task);
    attempt.set_node(best);
    attempt.set_replaces(live_.tasks[task].done().attempt());
    *nodes_[best].add_attempts() = attempt;
    return true;
  }

  /// A task is slow if it runs twice as long as the median of its kind, and will need at least that median more.
  void start_backups(bool mapping, uint64_t after_ms, const std::set<uint32_t>& resting) {
    const auto in_phase = [&](uint32_t task) { return (task < live_.job.maps()) == mapping; };
    std::vector<uint64_t> times;
    for (uint32_t task = 0; task < live_.tasks.size(); ++task)
      if (in_phase(task) && live_.tasks[task].has_done()) times.push_back(live_.tasks[task].milliseconds());
    if (times.empty() && after_ms == 0) return;
    std::ranges::sort(times);
    const uint64_t median = times.empty() ? 0 : times[times.size() / 2];
    for (const auto& [task, attempts] : running_) {
      const proto::Attempt& first = attempts.front();
      if (!in_phase(task) || attempts.size() > 1 || resting.contains(task)) continue;
      const auto elapsed = static_cast<double>(first.milliseconds());
      // A program may hang after it has read all its input.
      const bool ends_soon =
          first.progress() < 1 && elapsed * (1 - first.progress()) < static_cast<double>(median) * first.progress();
      const bool slow = after_ms != 0 ? first.milliseconds() >= after_ms
                                      : first.milliseconds() >= std::max(backup_ms_min, 2 * median) && !ends_soon;
      if (slow) start(task, false, first.node());
    }
  }

  const LiveJob& live_;
  size_t most_;
  NodeReports& nodes_;
  std::map<uint32_t, std::vector<proto::Attempt>> running_;
  /// By the number of copies: the first copies of the partitions whose reduce tasks wait.
  std::map<int, std::set<int>> first_copies_;
  std::vector<proto::Attempt> started_;
};

}  // namespace

bool is_obsolete(const LiveJob& live, const proto::Attempt& attempt) {
  return live.job.state() != proto::Job::RUNNING || live.tasks_done() || attempt.task() >= live.tasks.size() ||
         live.tasks[attempt.task()].done().attempt() != attempt.replaces();
}

std::vector<proto::Attempt> schedule(const LiveJob& live, const Spec& spec, const std::set<uint32_t>& resting,
                                     size_t most, NodeReports& nodes) {
  if (live.job.state() != proto::Job::RUNNING || live.tasks_done()) return {};
  return Scheduler(live, most, nodes).run(spec, resting);
}

std::pair<double, double> progress_of(const LiveJob& live, const NodeReports& nodes) {
  const proto::Job& job = live.job;
  std::map<uint32_t, double> running;
  for (const auto& [node, report] : nodes)
    for (const proto::Attempt& attempt : report.attempts())
      if (attempt.job() == job.id() && !is_obsolete(live, attempt) && attempt.replaces() == 0)
        running[attempt.task()] = std::max(running[attempt.task()], attempt.progress());
  double maps = job.maps_done(), reduces = job.reduces_done();
  for (const auto& [task, progress] : running) (task < job.maps() ? maps : reduces) += progress;
  return {job.maps() == 0 ? 1 : maps / job.maps(), job.reduces() == 0 ? 1 : reduces / job.reduces()};
}

std::optional<Duration> remaining_time(const LiveJob& live, const NodeReports& nodes, int64_t now_us) {
  constexpr double progress_min = 0.02;
  const proto::Job& job = live.job;
  const auto [maps, reduces] = progress_of(live, nodes);
  const bool mapping = job.maps_done() < job.maps();
  const double progress = mapping ? maps : reduces;
  if (job.state() != proto::Job::RUNNING || progress < progress_min || progress >= 1) return std::nullopt;
  const int64_t began_us = std::max(job.submitted_us(), mapping ? 0 : job.mapped_us());
  const double phase_us = static_cast<double>(std::max<int64_t>(0, now_us - began_us)) / progress;
  double phases = 1 - progress;
  if (mapping && job.reduces() > 0) {
    // Reducing a byte is taken to cost half as much as mapping one, on as many slots as have a task.
    double read = 0, shuffled = 0, slots = 0;
    for (const proto::Counter& counter : job.counters()) {
      if (counter.name() == read_counter) read = static_cast<double>(counter.value());
      if (counter.name() == shuffled_counter) shuffled = static_cast<double>(counter.value());
    }
    for (const auto& [node, report] : nodes) slots += report.slots();
    const double narrowing = std::max(1.0, std::min<double>(slots, job.maps()) / job.reduces());
    phases += (read > 0 ? std::clamp(shuffled / read, 0.0, 10.0) : 1) / 2 * narrowing;
  }
  constexpr double year_us = 365 * 86'400e6;
  return std::chrono::microseconds(static_cast<int64_t>(std::min(year_us, phase_us * phases)));
}

}  // namespace asterism::jobs
