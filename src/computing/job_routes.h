// The routes of jobs on the console's port. Each takes a JSON object by POST: see docs/jobs.md#routes.
#pragma once

#include <boost/json/object.hpp>

#include "computing/planner.h"

namespace asterism::computing {

class JobRoutes {
 public:
  /// Of a job's output, for a look at it.
  static constexpr size_t preview_bytes_max = 256 << 10;

  JobRoutes(ServiceContext& context, JobGroup& group) : context_(context), group_(group) {}
  std::vector<ServiceRoute> routes();

 private:
  struct Call {
    boost::json::object body;
    std::optional<Principal> sender;
  };
  using Handler = Task<Result<Bytes>> (JobRoutes::*)(const Call&);
  struct Route {
    const char* path;
    Handler handler;
    std::string_view members;
    bool proven = false;  // see HttpGuard::proven_sender
  };
  Task<HttpResponse> serve(Route route, HttpRequest request);
  Result<JobRequest> read_request(const Call& call) const;
  Task<Result<proto::Submission>> own_job(const Call& call, JobGroup::Question question = JobGroup::Question::job);
  Task<Result<Bytes>> start(JobRequest request);

  Task<Result<Bytes>> run(const Call& call);
  Task<Result<Bytes>> retry(const Call& call);
  Task<Result<Bytes>> sample(const Call& call);
  Task<Result<Bytes>> list(const Call& call);
  Task<Result<Bytes>> status(const Call& call);
  Task<Result<Bytes>> logs(const Call& call);
  Task<Result<Bytes>> kill(const Call& call);
  Task<Result<Bytes>> output(const Call& call);

  ServiceContext& context_;
  JobGroup& group_;
  Semaphore planning_{4};
};

}  // namespace asterism::computing
