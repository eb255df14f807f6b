// Checks a new job for the errors that can be known beforehand, and submits it.
#pragma once

#include "services/jobs/input_plan.h"
#include "services/jobs/job_group.h"

namespace asterism::jobs {

struct JobRequest {
  std::string request;  // the same when a client tries again
  std::string user, owner;
  std::vector<std::string> arguments;
  std::vector<Bytes> files{};  // in the order of the options; empty for those in the cluster
};

struct Submitted {
  uint64_t id = 0;  // 0: the job has -update, and its output is up to date
  std::vector<std::string> warnings{};
};

/// Errors: invalid_argument, already_exists, too_large, unsupported, unauthorized, and transient ones, after which the
/// job may have been started.
Task<Result<Submitted>> submit_job(ServiceContext& context, JobGroup& group, JobRequest request);

/// What can be checked of a schedule's step before it runs. The inputs of a step that is not the `first` may come
/// later. Returns warnings. Errors: as above.
Task<Result<std::vector<std::string>>> check_step(ServiceContext& context, JobRequest request, bool first);

/// The job of a schedule's next step, from ScheduleTable::next_step(). It lacks the job if nothing is new, and then
/// also the position unless that has changed. Errors: as above.
Task<Result<proto::Submission>> plan_run(ServiceContext& context, JobGroup& group, proto::Schedule schedule,
                                         proto::Submission step);

/// See InputPlan::sample().
Task<Result<Samples>> sample_inputs(ServiceContext& context, JobRequest request, size_t lines);

}  // namespace asterism::jobs
