// Saves the znodes that are not ephemeral, as they were at one moment, and restores them.
#pragma once

#include "front/service/service_backup.h"
#include "services/keys/zookeeper/server.h"

namespace asterism::keys::zookeeper {

/// One part, "zookeeper", with one item, "znodes". Its content is a WholeZnode for each, parents before children.
class ZnodeBackup final : public ServiceBackup {
 public:
  /// The server must outlive it.
  explicit ZnodeBackup(Server& server) : server_(server) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;
  Task<Status> wake(std::string name, RestoreEnd end) override;

  // An import takes these steps too.

  /// Whether there are only the built-in znodes.
  Task<Result<bool>> is_empty();
  Task<Status> delete_all();

 private:
  Instant step_deadline() const;
  Task<Status> sweep(bool deletes_leaves);
  Task<Status> put_all(BackupReader& in);

  Server& server_;
};

}  // namespace asterism::keys::zookeeper
