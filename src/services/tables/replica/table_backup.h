// Tables in a backup: each node that is up saves all versions of its rows, as one part.
//
// A part has the item ".schema" (the applied index of the metadata as a varint, and Schema::snapshot()), an item
// "KEYSPACE" for each keyspace, an item "KEYSPACE/TABLE" for each table in the order of these names, and the item
// ".hints". The content of the last two kinds is the store's keys with their values.
#pragma once

#include "engine/cluster/member.h"
#include "front/service/service_backup.h"
#include "services/tables/replica/replica_service.h"

namespace asterism::tables {

inline constexpr const char *backup_schema_item = ".schema", *backup_hints_item = ".hints";
inline std::string backup_item_of(const Table& table) { return table.keyspace + "/" + table.name; }

class TableBackup final : public ServiceBackup {
 public:
  /// Registers its RPC handler. The arguments must outlive it.
  TableBackup(Member& member, const Schema& schema, Replica& replica, const ReplicaService& service);

  Task<BackupPlan> plan(Instant deadline) override;
  Task<Status> save(std::string part, BackupWriter& out) override;
  Task<Status> check(RestoreOrder order, BackupReader& heads) override;
  /// Only drops the tables. The command then creates them, and writes the merged rows of all parts as for a snapshot.
  Task<Status> restore(RestoreOrder order, BackupReader& heads) override;

 private:
  Status check_whole() const;
  TablePtr table_of(std::string_view item) const;

  Member& member_;
  const Schema& schema_;
  Replica& replica_;
  const ReplicaService& service_;
};

}  // namespace asterism::tables
