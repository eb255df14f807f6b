// Compacts the small files of Iceberg tables, lets their old snapshots expire, and removes the files of those.
#pragma once

#include <set>

#include "services/streams/catalog/section.h"
#include "services/streams/iceberg/tables.h"

namespace asterism::streams::iceberg {

/// A node looks after a table soon after it has committed to it, and the metadata's leader looks after all from time
/// to time. Both steps are ordinary commits, so two nodes can only waste their work. Used by one core.
class Upkeep {
 public:
  /// The arguments must outlive it.
  Upkeep(Tables& tables, CatalogSection& catalog)
      : tables_(tables), catalog_(catalog), tasks_(tables.context.executor) {}

  /// It rests while `is_restoring` says so, since it would remove files that the restored snapshots need.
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
  std::set<std::string> due_;  // folders
  WaitQueue noted_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams::iceberg
