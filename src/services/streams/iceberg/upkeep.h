// Compacts the small files of Iceberg tables, expires old snapshots, and removes the files that only those needed.
#pragma once

#include <set>

#include "services/streams/catalog/section.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams::iceberg {

/// A node maintains a table soon after committing to it, and the metadata leader maintains all tables periodically.
/// Compaction and expiry are ordinary commits, so two nodes at once can only waste work. Used by one core.
class Upkeep {
 public:
  /// The arguments must outlive it.
  Upkeep(Tables& tables, CatalogSection& catalog)
      : tables_(tables), catalog_(catalog), tasks_(tables.context.executor) {}

  /// Upkeep pauses while `is_restoring` returns true, since it would remove files that the restored snapshots need.
  void start(std::function<bool()> is_restoring);
  void stop();

 private:
  Task<void> run();
  Task<void> note_all_tables();
  Task<SqlStatus> compact(std::shared_ptr<const Entry> table);
  Task<SqlStatus> expire(Home home);

  Tables& tables_;
  CatalogSection& catalog_;
  std::function<bool()> is_restoring_;
  std::set<std::string> due_;  // the folders of the tables that are due for upkeep
  WaitQueue noted_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams::iceberg
