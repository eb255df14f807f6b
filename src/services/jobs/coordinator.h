// Runs on the leader of the table of jobs: starts tasks, records their ends, and finishes jobs.
#pragma once

#include "services/jobs/job_group.h"
#include "services/jobs/records/schedule.h"
#include "services/jobs/wakeup.h"

namespace asterism::jobs {

/// All that it knows comes from the table and from the nodes' reports, so any replica can take over.
class Coordinator {
 public:
  Coordinator(ServiceContext& context, JobGroup& group);

  /// The table has changed, or an attempt has ended.
  void wake() { wakeup_.set(); }
  /// Empty unless this node coordinates.
  const NodeReports& reports() const { return reports_; }

 private:
  /// What this node does for one job.
  struct Work {
    explicit Work(Executor& executor) : task(executor) {}
    std::optional<Spec> spec;
    std::map<uint32_t, Instant> resting;  // tasks that were interrupted, and when they may start again
    bool cleaning = false;
    TaskGroup task;
  };
  const std::map<uint64_t, LiveJob>* live_jobs() const;
  Task<void> run();
  Task<void> coordinate();
  Task<void> exchange(NodeId node);
  Task<Status> record_ends();
  void decide(const std::map<uint64_t, LiveJob>& jobs);
  bool start_tasks(const LiveJob& live, Work& work);
  Result<proto::Assignment> assign(const LiveJob& live, const proto::Attempt& attempt) const;
  void announce_cleaning();
  Task<void> finish(LiveJob live);
  Task<void> clean(proto::Job job);

  ServiceContext& context_;
  JobGroup& group_;
  Wakeup wakeup_;
  NodeReports reports_;
  std::map<uint32_t, Instant> answered_;
  std::map<uint32_t, proto::Orders> orders_;
  std::set<NodeId> with_ended_attempts_;  // since they were last asked
  std::map<uint64_t, Work> work_;
  TaskGroup tasks_;
};

}  // namespace asterism::jobs
