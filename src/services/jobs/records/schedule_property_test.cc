// Properties of the scheduler and the table of jobs, while programs fail or hang and nodes crash or are cut off. The
// rounds follow those of coordinator.cc, and the nodes follow runner.cc, both without RPC.
#include <gtest/gtest.h>

#include <algorithm>

#include "engine/runtime/sim/seeded_random.h"
#include "services/jobs/records/schedule.h"

namespace asterism::jobs::schedule_property_test {

using proto::Attempt;

constexpr uint64_t job_id = 1, round_ms = 2000;
constexpr int faulty_rounds = 60, rounds_max = 300;

/// How often the cases occurred that the properties are about.
struct Coverage {
  size_t succeeded = 0, failed = 0, backups = 0, repeated_maps = 0, repeated_reports = 0;
};

struct Running {
  Attempt attempt;
  bool hangs = false;
  std::vector<uint32_t> holders{};         // of a map task's output
  std::vector<proto::MapOutput> inputs{};  // of a reduce task
};

struct Node {
  uint32_t slots = 0;
  bool reachable = true;
  std::map<uint64_t, Running> attempts{};
  std::set<uint64_t> outputs{};  // by the map attempt that wrote them
};

struct Orders {
  std::vector<Running> start;
  std::vector<uint64_t> drop;
};

class JobRun {
 public:
  /// `order_loss`: the probability that the orders of a round are lost, as in a change of the coordinator.
  JobRun(uint64_t seed, double order_loss, Coverage& coverage)
      : random_(seed), order_loss_(order_loss), coverage_(coverage) {
    for (uint32_t id = random_.between(1, 4); id > 0; --id) nodes_[id].slots = random_.between(1, 3);
    spec_.map.backups = random_.chance(0.8);
    spec_.reduce.backups = random_.chance(0.8);
    spec_.backup_after_ms = random_.chance(0.5) ? round_ms : 0;
    proto::Change change;
    proto::Job& job = *change.mutable_submission()->mutable_job();
    job.set_output("/output");
    job.set_reduces(random_.below(4));
    job.set_map_attempts(random_.between(2, 5));
    job.set_reduce_attempts(random_.between(2, 5));
    for (int64_t maps = random_.between(1, 6); maps > 0; --maps)
      change.mutable_submission()->add_splits()->add_nodes(random_.between(1, 4));
    apply(proto::Change::SUBMIT, change);
  }

  void run() {
    for (; round_ < rounds_max && is_running() && !testing::Test::HasFailure(); ++round_) {
      SCOPED_TRACE(fmt::format("round {}", round_));
      disturb();
      for (auto& [id, node] : nodes_) exchange(id, node);
      orders_.clear();
      record_ends();
      drop_attempts();
      start_attempts();
      for (auto& [id, node] : nodes_)
        for (auto& [attempt, running] : node.attempts) advance(running);
    }
    if (!testing::Test::HasFailure()) check_end();
  }

 private:
  const LiveJob& live() { return table_.live().value()->at(job_id); }
  bool is_running() { return live().job.state() == proto::Job::RUNNING && !live().tasks_done(); }
  bool is_map(uint32_t task) { return task < live().job.maps(); }
  uint32_t attempts_max(uint32_t task) {
    return is_map(task) ? live().job.map_attempts() : live().job.reduce_attempts();
  }
  bool fault(double probability) { return round_ < faulty_rounds && random_.chance(probability); }

  void apply(proto::Change::Kind kind, proto::Change change) {
    change.set_format(table_format);
    change.set_kind(kind);
    change.set_job(job_id);
    EXPECT_TRUE(table_.apply(change));
  }

  void disturb() {
    if (fault(order_loss_)) orders_.clear();
    for (auto& [id, node] : nodes_) {
      if (fault(0.03)) node = {.slots = node.slots, .reachable = false};
      node.reachable = !fault(node.reachable ? 0.04 : 0.7);
    }
  }

  void exchange(uint32_t id, Node& node) {
    reports_.erase(id);
    if (!node.reachable) return;
    for (const uint64_t attempt : orders_[id].drop) node.attempts.erase(attempt);
    for (const Running& running : orders_[id].start) node.attempts[running.attempt.id()] = running;
    EXPECT_LE(node.attempts.size(), node.slots) << "node " << id;
    reports_[id].set_slots(node.slots);
    for (const auto& [attempt, running] : node.attempts) *reports_[id].add_attempts() = running.attempt;
  }

  void advance(Running& running) {
    Attempt& attempt = running.attempt;
    if (attempt.outcome() != Attempt::RUNNING) return;
    attempt.set_milliseconds(attempt.milliseconds() + round_ms);
    if (random_.chance(running.hangs ? 0.9 : 0.4)) return;
    if (fault(0.2)) return attempt.set_outcome(fault(0.03) ? Attempt::FATAL : Attempt::FAILED);
    const bool complete = is_map(attempt.task()) ? write_output(running) : read_inputs(running);
    attempt.set_outcome(complete ? Attempt::SUCCEEDED : Attempt::INTERRUPTED);
    proto::Counter& counter = *attempt.add_counters();
    counter.set_group("results");
    counter.set_name(std::to_string(attempt.task()));
    counter.set_value(1);
  }

  static std::vector<proto::Copy> copies_of(const proto::MapOutput& output, uint32_t partition) {
    const int count = output.copies_size(), first = static_cast<int>(partition);
    return {output.copies(first % count), output.copies((first + 1) % count)};
  }

  bool write_output(Running& running) {
    proto::MapOutput output;
    for (const uint32_t holder : running.holders) {
      proto::Copy& copy = *output.add_copies();
      copy.set_node(holder);
      copy.set_lost(!nodes_[holder].reachable);
      if (!copy.lost()) nodes_[holder].outputs.insert(running.attempt.id());
    }
    for (uint32_t partition = 0; partition < live().job.reduces(); ++partition)
      if (std::ranges::all_of(copies_of(output, partition), &proto::Copy::lost)) return false;
    *running.attempt.mutable_copies() = output.copies();
    return true;
  }

  bool read_inputs(Running& running) {
    bool complete = true;
    for (uint32_t task = 0; task < running.inputs.size(); ++task) {
      const proto::MapOutput& output = running.inputs[task];
      bool found = false;
      for (const proto::Copy& copy : copies_of(output, running.attempt.task() - live().job.maps())) {
        if (found || copy.lost() || !nodes_[copy.node()].reachable) continue;
        found = nodes_[copy.node()].outputs.contains(output.attempt());
        if (found) continue;
        proto::Loss& loss = *running.attempt.add_losses();
        loss.set_task(task);
        loss.set_attempt(output.attempt());
        loss.set_node(copy.node());
      }
      complete = complete && found;
    }
    return complete;
  }

  void record_ends() {
    proto::Change change;
    change.set_keeps_ids(true);
    resting_.clear();
    for (const auto& [id, report] : reports_) {
      for (const Attempt& attempt : report.attempts()) {
        if (attempt.outcome() == Attempt::RUNNING) continue;
        coverage_.repeated_reports += !ended_.emplace(attempt.id(), attempt).second;
        if (live().has_recorded(attempt)) continue;
        *change.add_attempts() = attempt;
        if (attempt.outcome() == Attempt::INTERRUPTED) resting_.insert(attempt.task());
      }
    }
    if (change.attempts().empty()) return;
    const std::vector<proto::TaskState> before = live().tasks;
    apply(proto::Change::RECORD, change);
    check_stored_table();
    for (uint32_t task = 0; task < before.size(); ++task) check_task(task, before[task]);
  }

  /// A coordinator that takes over reads the job from the map.
  void check_stored_table() {
    JobTable reloaded(map_, {});
    const LiveJob& stored = reloaded.live().value()->at(job_id);
    EXPECT_EQ(stored.job.SerializeAsString(), live().job.SerializeAsString());
    for (uint32_t task = 0; task < stored.tasks.size(); ++task)
      EXPECT_EQ(stored.tasks[task].SerializeAsString(), live().tasks[task].SerializeAsString()) << "task " << task;
  }

  uint32_t count_ended(uint32_t task, Attempt::Outcome outcome) const {
    return std::ranges::count_if(
        ended_, [&](const auto& each) { return each.second.task() == task && each.second.outcome() == outcome; });
  }

  void check_task(uint32_t task, const proto::TaskState& before) {
    const proto::TaskState& state = live().tasks[task];
    if (state.done().attempt() != before.done().attempt()) {
      ASSERT_TRUE(ended_.contains(state.done().attempt())) << "task " << task;
      const Attempt& counted = ended_.at(state.done().attempt());
      EXPECT_EQ(counted.outcome(), Attempt::SUCCEEDED) << "task " << task;
      EXPECT_EQ(counted.replaces(), before.done().attempt()) << "a later success of task " << task << " counts";
    }
    const uint32_t failures = count_ended(task, Attempt::FAILED) + count_ended(task, Attempt::FATAL);
    EXPECT_LE(state.failures(), failures) << "a failure of task " << task << " is counted twice";
    EXPECT_LE(state.interruptions(), count_ended(task, Attempt::INTERRUPTED)) << "task " << task;
    EXPECT_LE(state.successes(), count_ended(task, Attempt::SUCCEEDED)) << "task " << task;
    if (is_running() && !state.has_done()) EXPECT_FALSE(may_fail_job(task)) << "task " << task << " is tried too often";
  }

  bool may_fail_job(uint32_t task) {
    return count_ended(task, Attempt::FATAL) > 0 || count_ended(task, Attempt::FAILED) >= attempts_max(task);
  }

  void drop_attempts() {
    for (auto& [id, report] : reports_) {
      for (const Attempt& attempt : std::exchange(*report.mutable_attempts(), {})) {
        if (attempt.outcome() == Attempt::RUNNING && !is_obsolete(live(), attempt))
          *report.add_attempts() = attempt;
        else
          orders_[id].drop.push_back(attempt.id());
      }
    }
  }

  void start_attempts() {
    const size_t most = random_.between(1, 8);
    const NodeReports before = reports_;
    const std::vector<Attempt> started = schedule(live(), spec_, resting_, most, reports_);
    EXPECT_LE(started.size(), is_running() ? most : 0);
    std::set<uint32_t> tasks;
    for (const Attempt& attempt : started) {
      EXPECT_TRUE(tasks.insert(attempt.task()).second) << "task " << attempt.task() << " starts twice";
      ASSERT_NO_FATAL_FAILURE(check_start(attempt, before));
      orders_[attempt.node()].start.push_back(assign(attempt));
    }
  }

  bool is_readable(uint32_t map, uint32_t reduce) {
    return std::ranges::any_of(copies_of(live().tasks[map].done(), reduce - live().job.maps()),
                               [&](const proto::Copy& copy) { return !copy.lost() && reports_.contains(copy.node()); });
  }

  void check_start(const Attempt& attempt, const NodeReports& before) {
    const uint32_t task = attempt.task(), maps = live().job.maps();
    SCOPED_TRACE(fmt::format("{} starts on node {}", task_name(live().job, task), attempt.node()));
    ASSERT_TRUE(before.contains(attempt.node()));
    EXPECT_FALSE(resting_.contains(task));
    std::vector<uint32_t> runs_on;
    for (const auto& [id, report] : before)
      for (const Attempt& other : report.attempts())
        if (other.task() == task) runs_on.push_back(id);
    const bool is_backup = !runs_on.empty();
    if (is_backup) {
      ++coverage_.backups;
      EXPECT_TRUE((is_map(task) ? spec_.map : spec_.reduce).backups);
      EXPECT_EQ(runs_on.size(), 1U);
      EXPECT_NE(runs_on.front(), attempt.node());
    }
    if (!is_map(task)) {
      EXPECT_FALSE(live().tasks[task].has_done());
      for (uint32_t map = 0; map < maps; ++map) {
        ASSERT_TRUE(live().tasks[map].has_done()) << "map task " << map;
        EXPECT_TRUE(is_backup || is_readable(map, task)) << "map task " << map;
      }
    } else if (live().tasks[task].has_done() && !is_backup) {
      ++coverage_.repeated_maps;
      bool needed = false;
      for (uint32_t reduce = maps; reduce < live().tasks.size(); ++reduce)
        needed = needed || (!live().tasks[reduce].has_done() && !is_readable(task, reduce));
      EXPECT_TRUE(needed) << "every reduce task that needs its output can read a copy";
    }
  }

  Running assign(const Attempt& attempt) {
    const proto::Job& job = live().job;
    Running running{.attempt = attempt, .hangs = fault(0.2)};
    running.attempt.set_id(random_.next() | 1);
    if (!is_map(attempt.task())) {
      for (uint32_t map = 0; map < job.maps(); ++map) running.inputs.push_back(live().tasks[map].done());
    } else if (job.reduces() > 0) {
      for (const auto& [id, report] : reports_)
        if (running.holders.size() <= job.reduces()) running.holders.push_back(id);
    }
    return running;
  }

  void check_end() {
    const proto::Job& job = live().job;
    const uint32_t tasks = job.maps() + job.reduces();
    if (job.state() == proto::Job::FAILED) {
      ++coverage_.failed;
      bool has_cause = false;
      for (uint32_t task = 0; task < tasks; ++task) has_cause = has_cause || may_fail_job(task);
      EXPECT_TRUE(has_cause) << "the job fails although each task has attempts left: " << job.error();
      return;
    }
    ++coverage_.succeeded;
    ASSERT_TRUE(live().tasks_done()) << "the job does not end after the faults have ceased";
    EXPECT_EQ(job.maps_done(), job.maps());
    EXPECT_EQ(job.reduces_done(), job.reduces());
    std::map<std::string, int64_t> results, once_each;
    for (const proto::Counter& counter : job.counters())
      if (counter.group() == "results") results[counter.name()] = counter.value();
    for (uint32_t task = 0; task < tasks; ++task) once_each[std::to_string(task)] = 1;
    EXPECT_EQ(results, once_each);
  }

  sim::SeededRandom random_;
  const double order_loss_;
  Coverage& coverage_;
  InMemoryMap map_;
  JobTable table_{map_, {}};
  Spec spec_;
  int round_ = 0;
  std::map<uint32_t, Node> nodes_;
  NodeReports reports_;
  std::map<uint32_t, Orders> orders_;  // by node, for the next round
  std::set<uint32_t> resting_;
  std::map<uint64_t, Attempt> ended_;  // all that were reported, by id
};

Coverage run_jobs(double order_loss) {
  Coverage coverage;
  for (uint64_t seed = 1; seed <= 300 && !testing::Test::HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    JobRun(seed, order_loss, coverage).run();
  }
  return coverage;
}

TEST(ScheduleProperties, EachTaskCountsOnceOrTheJobFailsWithCause) {
  const Coverage coverage = run_jobs(0);
  if (HasFailure()) return;
  EXPECT_GT(coverage.succeeded, 0U);
  EXPECT_GT(coverage.failed, 0U);
  EXPECT_GT(coverage.backups, 0U);
  EXPECT_GT(coverage.repeated_maps, 0U);
}

TEST(ScheduleProperties, LostOrdersAndRepeatedReportsDoNoHarm) {
  const Coverage coverage = run_jobs(0.3);
  if (HasFailure()) return;
  EXPECT_GT(coverage.repeated_reports, 0U);
}

}  // namespace asterism::jobs::schedule_property_test
