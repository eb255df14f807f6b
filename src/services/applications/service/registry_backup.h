// Applications in a backup, as they were at one moment; each of their objects as it was a little later.
//
// Items are applications. A head is the stored Record without what belongs to this cluster's nodes and log. The content
// is the registry's keys of its releases and its state, with their values; then, for each object, the key `o`
// with an objects::proto::Object.
#pragma once

#include "front/service/service_backup.h"
#include "services/applications/objects/store.h"
#include "services/applications/registry_group.h"

namespace asterism::applications {

class RegistryBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  RegistryBackup(Member& member, RegistryGroup& registry, objects::Store& objects)
      : member_(member), registry_(registry), objects_(objects) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;
  Task<Status> wake(std::string name, RestoreEnd end) override;

 private:
  Task<Status> make_room(Record saved, bool replace);
  Task<Status> stop_and_remove(std::string name);
  Task<Status> put(Record saved, const RestoreOrder& order, BackupReader& in);
  Task<Status> put_content(const Record& record, ServiceGroup::Pairs pairs);
  Instant deadline() const;

  Member& member_;
  RegistryGroup& registry_;
  objects::Store& objects_;
};

}  // namespace asterism::applications
