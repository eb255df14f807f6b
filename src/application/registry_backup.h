// Applications in a backup, as they were at one moment.
//
// Items are applications. A head is the stored Record without what belongs to this cluster's nodes and log. The content
// is the registry's keys of its releases and its state, with their values.
#pragma once

#include "application/registry_group.h"
#include "gateway/service_backup.h"

namespace asterism::application {

class RegistryBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  RegistryBackup(Member& member, RegistryGroup& registry) : member_(member), registry_(registry) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;

 private:
  Task<Status> make_room(Record saved, bool replace);
  Task<Status> stop_and_remove(std::string name);
  Task<Status> put(Record saved, BackupReader& in);
  Instant deadline() const;

  Member& member_;
  RegistryGroup& registry_;
};

}  // namespace asterism::application
