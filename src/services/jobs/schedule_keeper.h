// Adds schedules, and on the leader of the table of jobs starts their steps. See docs/internals/schedules.md.
#pragma once

#include "services/jobs/planner.h"
#include "services/jobs/wakeup.h"

namespace asterism::jobs {

/// Each step has -every; the request's name and users are those of the first. With -amend the steps replace those of
/// that schedule, whose users they must have. Errors: those of submit_job(), not_found.
Task<Result<Submitted>> add_schedule(ServiceContext& context, JobGroup& group, std::vector<JobRequest> steps);

/// All that it knows comes from the table, which refuses a step that was planned from an outdated schedule. So two
/// keepers at once do no harm.
class ScheduleKeeper {
 public:
  ScheduleKeeper(ServiceContext& context, JobGroup& group);

  /// The table has changed.
  void wake() { wakeup_.set(); }

 private:
  Task<void> run();
  /// Returns whether there are schedules.
  bool start_due_work();
  Task<void> start_step(proto::Schedule schedule);
  Task<Status> try_step(const proto::Schedule& schedule);
  Task<void> wind_up(proto::Schedule schedule);

  ServiceContext& context_;
  JobGroup& group_;
  Wakeup wakeup_;
  Semaphore planning_{4};
  std::map<uint64_t, TaskGroup> work_;  // by schedule: at most one task
  TaskGroup tasks_;
};

}  // namespace asterism::jobs
