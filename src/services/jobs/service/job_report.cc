#include "services/jobs/service/job_report.h"

#include <boost/json.hpp>

#include "engine/base/utf8.h"

namespace asterism::jobs {
namespace {

namespace json = boost::json;

/// The share of the map tasks in a job's progress, if it has reduce tasks.
constexpr double map_share = 2.0 / 3;

class TaskList {
 public:
  TaskList(const ServiceContext& context, const LiveJob& live, const NodeReports& nodes)
      : cluster_(context.member.cluster), live_(live) {
    for (const auto& [node, report] : nodes)
      for (const proto::Attempt& attempt : report.attempts())
        if (attempt.job() == live.job.id() && !is_obsolete(live, attempt) && running_.size() < reported_tasks_max)
          running_.push_back(&attempt);
    for (uint32_t task = 0; task < live.tasks.size(); ++task)
      if (live.tasks[task].latest_attempt() != 0) ended_.push_back(task);
    std::ranges::sort(ended_, std::greater(), [&](uint32_t task) {
      return std::tuple(!live.tasks[task].error().empty(), live.tasks[task].milliseconds(), ~task);
    });
    ended_.resize(std::min(ended_.size(), reported_tasks_max - running_.size()));
  }

  /// With their error output if there is a table to read it from.
  Result<json::array> describe(const JobTable* logs) const {
    json::array tasks;
    for (const proto::Attempt* attempt : running_) {
      json::object task = begin(attempt->task(), "running", attempt->node(), attempt->milliseconds());
      task["progress"] = attempt->progress();
      task["status"] = attempt->status();
      if (logs != nullptr) task["log"] = to_utf8(attempt->log());
      tasks.push_back(std::move(task));
    }
    for (const uint32_t number : ended_) {
      const proto::TaskState& state = live_.tasks[number];
      json::object task = begin(number, state.has_done() ? "done" : "failed",
                                state.has_done() ? state.node() : state.failed_node(), state.milliseconds());
      task["completions"] = state.successes();
      task["failures"] = state.failures() + state.interruptions();
      task["error"] = state.error();
      if (logs != nullptr) {
        TRY(const Bytes log, logs->log(live_.job.id(), number));
        task["log"] = to_utf8(log);
      }
      tasks.push_back(std::move(task));
    }
    return tasks;
  }

 private:
  json::object begin(uint32_t task, const char* state, uint32_t node, uint64_t milliseconds) const {
    return {{"task", task_name(live_.job, task)},
            {"state", state},
            {"node", cluster_.name_of({node})},
            {"milliseconds", milliseconds}};
  }

  const ClusterState& cluster_;
  const LiveJob& live_;
  std::vector<const proto::Attempt*> running_;
  std::vector<uint32_t> ended_;
};

/// Whether none of the job's tasks runs, and the nodes run as many others as they may.
bool waits_for_slot(const LiveJob& live, const NodeReports& nodes) {
  if (live.job.state() != proto::Job::RUNNING || live.tasks_done() || nodes.empty()) return false;
  return std::ranges::all_of(nodes, [&](const auto& each) {
    const proto::NodeReport& report = each.second;
    return std::cmp_greater_equal(report.attempts_size(), report.slots()) &&
           std::ranges::count(report.attempts(), live.job.id(), &proto::Attempt::job) == 0;
  });
}

void add_progress(json::object& status, const LiveJob& live, const NodeReports& nodes, WallTime now) {
  const auto [maps, reduces] = progress_of(live, nodes);
  const double whole = live.job.reduces() == 0 ? maps : map_share * maps + (1 - map_share) * reduces;
  status["map_progress"] = maps;
  status["reduce_progress"] = reduces;
  status["progress"] = whole;
  status["loaded_parts"] = live.job.loaded_parts();
  status["loaded_bytes"] = live.job.loaded_bytes();
  if (waits_for_slot(live, nodes)) status["waits_for"] = "a free slot: other jobs use all (up --job-slots)";
  if (const auto remaining = remaining_time(live, nodes, now.us)) status["remaining_ms"] = *remaining / 1ms;
}

Result<Bytes> describe_job(const ServiceContext& context, JobTable& table, const NodeReports& nodes, uint64_t id,
                           bool with_logs) {
  TRY(const auto* jobs, table.live());
  LiveJob ended;
  if (!jobs->contains(id)) {
    TRY(ended.job, table.job(id));
    TRY(ended.tasks, table.tasks(ended.job));
  }
  const LiveJob& live = jobs->contains(id) ? jobs->at(id) : ended;
  json::object status = summary_of(live.job, context.clock.wall_now());
  add_progress(status, live, nodes, context.clock.wall_now());
  status["coordinator"] = context.member.cluster.name_of(context.self);
  status["error"] = to_utf8(live.job.error());
  status["error_log"] = to_utf8(live.job.error_log());
  TRY(status["tasks"], TaskList(context, live, nodes).describe(with_logs ? &table : nullptr));
  json::array& warnings = status["warnings"].emplace_array();
  if (std::cmp_greater_equal(live.job.counters_size(), counters_max))
    warnings.emplace_back(
        fmt::format("the job has reached the limit of {} counters: further ones are dropped", counters_max));
  json::object& counters = status["counters"].emplace_object();
  for (const proto::Counter& counter : live.job.counters()) {
    json::value& group = counters[counter.group()];
    (group.is_object() ? group.get_object() : group.emplace_object())[counter.name()] = counter.value();
  }
  return json::serialize(status);
}

}  // namespace

json::object summary_of(const proto::Job& job, WallTime now) {
  constexpr std::array states{"running", "succeeded", "failed", "killed"};
  const bool running = job.state() == proto::Job::RUNNING;
  const char* phase = job.maps_done() < job.maps() ? "map" : job.reduces_done() < job.reduces() ? "reduce" : "output";
  return {{"id", job.id()},
          {"name", job.name()},
          {"user", job.owner()},
          {"state", states[static_cast<size_t>(job.state()) % states.size()]},
          {"phase", running         ? phase
                    : job.cleaned() ? "ended"
                                    : "cleanup"},
          {"output", job.output()},
          {"schedule", job.run().schedule()},
          {"maps", job.maps()},
          {"maps_done", job.maps_done()},
          {"reduces", job.reduces()},
          {"reduces_done", job.reduces_done()},
          {"submitted_ms", job.submitted_us() / 1000},
          {"milliseconds", std::max<int64_t>(0, (running ? now.us : job.ended_us()) - job.submitted_us()) / 1000}};
}

json::object summary_of(const proto::Schedule& schedule, WallTime now) {
  json::array steps;
  for (const proto::Schedule::Step& step : schedule.steps())
    steps.push_back(json::object{{"name", step.name()},
                                 {"output", step.output()},
                                 {"reads", step.reads_all() ? "all" : "new"},
                                 {"runs", step.runs()},
                                 {"missed_records", step.missed_records()},
                                 {"cut_lines", step.cut_lines()},
                                 {"changed_files", step.changed_files()},
                                 {"notices", json::array(step.notices().begin(), step.notices().end())},
                                 {"skipped_lines", step.skipped_lines()}});
  const char* state = schedule.failures() > 0 ? "failing" : schedule.job() != 0 ? "running" : "waiting";
  return {
      {"id", schedule.id()},
      {"user", schedule.owner()},
      {"state", schedule.stopped() ? "stopped" : state},
      {"every_ms", schedule.every_ms()},
      {"steps", std::move(steps)},
      {"step", schedule.step()},
      {"job", schedule.job()},
      {"last_job", schedule.last_job()},
      {"next_in_ms", std::max<int64_t>(0, schedule.due_us() - now.us) / 1000},
      {"failures", schedule.failures()},
      {"last_error", to_utf8(schedule.error())},
      {"last_error_ago_ms", schedule.error().empty() ? 0 : std::max<int64_t>(0, now.us - schedule.error_us()) / 1000}};
}

Result<Bytes> answer_question(const ServiceContext& context, JobTable& table, const NodeReports& nodes,
                              JobGroup::Question question, uint64_t id) {
  Bytes answer;
  ByteWriter out(answer);
  switch (question) {
    case JobGroup::Question::live: {
      TRY(const uint64_t last, table.last_id());
      TRY(const auto* jobs, table.live());
      out.varint(last);
      for (const auto& [each, live] : *jobs) out.varint(each);
      return answer;
    }
    case JobGroup::Question::list: {
      TRY(auto jobs, table.jobs());
      for (proto::Job& job : jobs) {
        job.clear_arguments();
        job.clear_boundaries();
        job.clear_counters();
        job.clear_error_log();
        out.sized(job.SerializeAsString());
      }
      return answer;
    }
    case JobGroup::Question::schedules: {
      TRY(const auto schedules, table.schedules().all());
      for (const proto::Schedule& schedule : schedules) out.sized(schedule.SerializeAsString());
      return answer;
    }
    case JobGroup::Question::whole_schedule: {
      TRY(const proto::Change whole, table.schedules().whole(id));
      return whole.SerializeAsString();
    }
    case JobGroup::Question::job:
    case JobGroup::Question::submission: {
      proto::Submission submission;
      TRY(*submission.mutable_job(), table.job(id));
      if (question == JobGroup::Question::submission) {
        TRY(*submission.mutable_files(), table.files(id));
      }
      return submission.SerializeAsString();
    }
    case JobGroup::Question::status:
    case JobGroup::Question::logs:
      return describe_job(context, table, nodes, id, question == JobGroup::Question::logs);
  }
  return fail(ErrorCode::invalid_argument, "an unknown question about jobs");
}

}  // namespace asterism::jobs
