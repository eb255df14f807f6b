// The consensus group that holds the table of jobs.
#pragma once

#include "front/groups/service_group.h"
#include "front/service/service.h"
#include "services/jobs/records/job_table.h"

namespace asterism::jobs {

class JobGroup {
 public:
  /// The questions that its leader answers. The first byte of a question is one of these, and a varint id follows.
  enum class Question : uint8_t {
    live = 0,            // varints: the last id, and those of jobs that are not cleaned up
    list = 1,            // sized proto::Job
    job = 2,             // proto::Submission without files and splits
    submission = 3,      // proto::Submission without splits
    status = 4,          // JSON
    logs = 5,            // JSON
    schedules = 6,       // sized proto::Schedule
    whole_schedule = 7,  // ScheduleTable::whole
  };
  using Answer = std::function<Result<Bytes>(JobTable& table, Question question, uint64_t id)>;

  /// `changed` is called when this node's replica may have changed.
  JobGroup(ServiceContext& context, Answer answer, std::function<void()> changed);

  bool exists() const { return static_cast<bool>(group_.id()); }
  bool is_leader() const { return group_.is_leader(); }
  /// Of this node's replica, or null. Valid until the caller waits.
  JobTable* table() const;

  /// Errors: unavailable, with the names of the nodes, if half of the replicas are known to be down.
  Status check_majority() const;
  /// Errors: those of JobTable::apply and ServiceGroup::propose.
  Task<Result<uint64_t>> change(proto::Change::Kind kind, uint64_t job, proto::Change details = {});
  Task<Result<Bytes>> ask(Question question, uint64_t id = 0);
  Task<Result<std::vector<proto::Job>>> jobs();
  /// Also those that are stopped and not yet forgotten.
  Task<Result<std::vector<proto::Schedule>>> schedules();
  Task<std::vector<std::string>> verify(Instant deadline) { return group_.verify(deadline); }

 private:
  class Machine;
  ServiceContext& context_;
  Answer answer_;
  std::function<void()> changed_;
  ServiceGroup group_;
};

}  // namespace asterism::jobs
