// Background work on a replica's indexes: follows the schema, indexes existing rows, and sweeps out stale entries.
#pragma once

#include "engine/base/metrics.h"
#include "engine/cluster/member.h"
#include "services/tables/replica/stored_indexes.h"

namespace asterism::tables {

/// Takes at most half of the core, in slices of about a millisecond. Used by one core.
class IndexKeeper {
 public:
  /// All must outlive it.
  IndexKeeper(Member& member, const Schema& schema, StoredIndexes& indexes);

  void start() { tasks_.spawn(run()); }
  void report(MetricsPage& page) const;

 private:
  /// The running sweep of an index, or the last one.
  struct Sweep {
    Bytes at = {};         // the next entry to check; empty between sweeps
    uint64_t changes = 0;  // of the index when the sweep began
    uint64_t valid_entries = 0;
    Duration work{0};
    Instant began;
  };

  Task<void> run();
  Status follow_schema();
  Result<bool> work_slice();
  bool is_due(const Sweep& last, uint64_t changes) const;
  Status sweep_slice(const TermMaker& maker, Sweep& sweep);

  Member& member_;
  Executor& executor_;
  const Schema& schema_;
  StoredIndexes& indexes_;
  Log log_;
  std::optional<uint64_t> followed_version_;
  std::map<IndexId, Sweep> sweeps_;
  IndexId last_served_;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
