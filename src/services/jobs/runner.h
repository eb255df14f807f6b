// The part of each node that runs attempts, and removes what ended jobs have left on it.
#pragma once

#include "services/jobs/job_group.h"
#include "services/jobs/tasks/attempt.h"
#include "services/jobs/wakeup.h"

namespace asterism::jobs {

inline constexpr ServiceSetting job_slots{.name = "job_slots",
                                          .type = ServiceSetting::Type::number,
                                          .standard = "2",
                                          .least = 1,
                                          .most = 32,
                                          .option = "--job-slots",
                                          .help = "Map and reduce tasks that a node runs at a time (2)"};

/// Attempts go on when their coordinator fails: the next one learns of them from this node's report.
class Runner {
 public:
  Runner(ServiceContext& context, JobGroup& group);

  /// Before this, and after stop(), the node takes no tasks.
  void start();
  void stop();
  void report(MetricsPage& page) const;

 private:
  struct Slot {
    Slot(ServiceContext& context, WorkFolder& folder, FileCache& cache, proto::Assignment assignment,
         size_t memory_bytes)
        : run(context, folder, cache, std::move(assignment), memory_bytes), task(context.executor) {}
    AttemptRun run;
    TaskGroup task;
  };
  Result<Bytes> exchange(const RpcRequest& request);
  Task<void> run_attempt(AttemptRun& run);
  Task<Result<Bytes>> check(RpcRequest request);
  Task<Status> find_program(std::string name);
  void note_leftovers();
  Task<void> tidy();
  Task<Result<bool>> remove_ended_jobs();

  ServiceContext& context_;
  JobGroup& group_;
  const uint32_t slots_;
  bool serving_ = false;
  NodeId coordinator_;
  uint64_t started_total_ = 0;
  Wakeup tidy_wakeup_;
  bool tidying_ = false, added_ = false;
  WorkFolder folder_;
  FileCache cache_{context_, folder_};
  /// The user and the staging directory of jobs that had attempts here.
  std::map<uint64_t, std::pair<std::string, std::string>> staged_;
  std::map<uint64_t, Slot> attempts_;
  TaskGroup tasks_;
};

}  // namespace asterism::jobs
