// The routes of jobs on the console's port. Each takes a JSON object by POST: see docs/services/jobs/running.md#routes.
#pragma once

#include "front/service/json_router.h"
#include "services/jobs/planner.h"

namespace asterism::jobs {

class JobRoutes {
 public:
  /// Of a job's output, for a look at it.
  static constexpr size_t preview_bytes_max = 256 << 10;

  JobRoutes(ServiceContext& context, JobGroup& group) : context_(context), group_(group) {}
  std::vector<ServiceRoute> routes();

 private:
  Result<JobRequest> read_request(const JsonCall& call, const boost::json::object& job) const;
  Task<Result<proto::Submission>> own_job(const JsonCall& call, JobGroup::Question question = JobGroup::Question::job);
  Task<Result<proto::Schedule>> own_schedule(const JsonCall& call, uint64_t id);
  Task<Result<Bytes>> start(JobRequest request);
  Task<Result<Bytes>> start_schedule(const JsonCall& call, std::vector<JobRequest> steps);

  Task<Result<Bytes>> run(const JsonCall& call);
  Task<Result<Bytes>> retry(const JsonCall& call);
  Task<Result<Bytes>> sample(const JsonCall& call);
  Task<Result<Bytes>> list(const JsonCall& call);
  Task<Result<Bytes>> status(const JsonCall& call);
  Task<Result<Bytes>> logs(const JsonCall& call);
  Task<Result<Bytes>> kill(const JsonCall& call);
  Task<Result<Bytes>> output(const JsonCall& call);
  Task<Result<Bytes>> schedule(const JsonCall& call);
  Task<Result<Bytes>> schedules(const JsonCall& call);
  Task<Result<Bytes>> stop(const JsonCall& call);

  ServiceContext& context_;
  JobGroup& group_;
  Semaphore planning_{4};
};

}  // namespace asterism::jobs
