// Schedules in a backup: one part, with an item for each schedule's number. Its head is a proto::Change with the
// schedule, and with the options and the position of each step. Its content is the files of totals: an empty record
// begins the next one. They are saved here, since a later run removes them before the files are saved.
#pragma once

#include "front/service/service_backup.h"
#include "services/jobs/job_group.h"

namespace asterism::jobs {

class ScheduleBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  ScheduleBackup(ServiceContext& context, JobGroup& group) : context_(context), group_(group) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;
  bool starts_at_once() const override { return true; }

 private:
  Task<Status> save_schedule(uint64_t id, BackupWriter& out);
  Task<Status> restore_schedule(proto::Change saved, bool replace, BackupReader& in);
  Task<Status> remove_rivals(const proto::Schedule& saved, bool replace);
  Task<Status> restore_totals(const proto::Schedule& schedule, BackupReader& in);
  Task<Status> set_later_runs_aside(const proto::Schedule::Step& step, BackupReader& in);

  ServiceContext& context_;
  JobGroup& group_;
};

}  // namespace asterism::jobs
