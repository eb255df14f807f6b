// Replaces the outdated plans of stored tables and views: see catalog/migration.h.
#pragma once

#include <set>

#include "services/streams/database/backup.h"
#include "services/streams/database/cluster_database.h"
#include "services/streams/session/context.h"

namespace asterism::streams {

/// It works on the leader of the metadata, and rests during a restore, which may bring outdated plans. The arguments
/// must outlive it.
class Migrator {
 public:
  Migrator(Flows& flows, ClusterDatabase& database, const StreamsBackup& backup, session::Context& sessions)
      : flows_(flows), database_(database), backup_(backup), sessions_(sessions), tasks_(flows.context.executor) {}

  void start() { tasks_.spawn(run()); }
  void stop() { tasks_.cancel(); }

 private:
  using EntryPtr = std::shared_ptr<const Entry>;

  Task<void> run();
  /// False if an entry must be tried again.
  Task<bool> migrate_all();
  Task<SqlStatus> migrate(std::shared_ptr<const Schema> schema, EntryPtr entry);
  bool is_in_charge() const;

  Flows& flows_;
  ClusterDatabase& database_;
  const StreamsBackup& backup_;
  session::Context& sessions_;
  std::set<EntryPtr> settled_;  // their plans are current, or must stay
  TaskGroup tasks_;
};

}  // namespace asterism::streams
