// What a backup holds beside the services: the cluster's users and its settings.
#pragma once

#include "engine/cluster/member.h"
#include "front/access/access.h"
#include "front/service/service_backup.h"

namespace asterism {

/// Items are roles. A head is the command that creates the role, and the content names the roles that it belongs to.
class UsersBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  UsersBackup(Member& member, const AccessState& access) : member_(member), access_(access) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  /// Finds no conflict, since every cluster with logins has a role from the start.
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  /// Keeps the roles that the cluster has. With `replace` it keeps only superusers who can log in, so that the operator
  /// is not locked out.
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Task<Status> propose(Bytes command);

  Member& member_;
  const AccessState& access_;
};

/// Items are the settings that differ from their defaults, and heads their values.
class SettingsBackup final : public ServiceBackup {
 public:
  /// The member must outlive it.
  explicit SettingsBackup(Member& member) : member_(member) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Status check_unchanged(const BackupRecord& saved) const;

  Member& member_;
};

}  // namespace asterism
