// Content in a backup: what is pinned, keys and names, as the group's leader has them at one moment.
//
// The items are keys/NAME, names/ID and pins/CID. A head is the index's record. The content of a pin is those blocks of
// its DAG that no earlier pin has brought, each a CID and its bytes.
#pragma once

#include "front/service/service_backup.h"
#include "services/content/repository/repository.h"

namespace asterism::content {

class ContentBackup final : public ServiceBackup {
 public:
  /// The repository must outlive it.
  explicit ContentBackup(Repository& repository) : repository_(repository) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  /// Pins are merged. Only another key of the same name is a conflict.
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Repository& repository_;
};

}  // namespace asterism::content
