// The catalog in a backup, as it was at one moment. The torrents' content is among the files.
//
//   item               head            content
//   torrents/ID        CatalogEntry    the StoredTorrent, if the metainfo is known
//   members/NAME       TrackerMember   the keys of its RecentClients, with their values
//   allowed/HASH       the hash
#pragma once

#include "front/service/service_backup.h"
#include "services/swarms/cluster/catalog.h"

namespace asterism::swarms {

class CatalogBackup final : public ServiceBackup {
 public:
  /// The arguments must outlive it.
  CatalogBackup(ServiceContext& context, Catalog& catalog) : context_(context), catalog_(catalog) {}

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  Task<Status> restore(RestoreOrder order, BackupReader& in) override;
  bool starts_at_once() const override { return true; }

 private:
  Task<Status> restore_torrent(Bytes head, BackupReader& in);
  Task<Status> restore_member(Bytes head, BackupReader& in);
  Task<Status> propose(CatalogCommand command);
  Instant deadline() const;

  ServiceContext& context_;
  Catalog& catalog_;
};

}  // namespace asterism::swarms
