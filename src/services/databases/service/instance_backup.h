// A backup holds the commands that put the instance's base backup and WAL into an empty group.
#pragma once

#include "front/service/service_backup.h"
#include "services/databases/server/instance_group.h"

namespace asterism::databases {

class InstanceBackup final : public ServiceBackup {
 public:
  InstanceBackup(Member& member, InstanceGroup& group) : member_(member), group_(group) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Task<Result<Instance>> fetch_target(bool may_have_data);
  Task<Result<Instance>> begin_restore(bool replace);

  Member& member_;
  InstanceGroup& group_;
};

}  // namespace asterism::databases
