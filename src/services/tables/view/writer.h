// Stores mutations of tables that have views on this replica, and writes what follows from them to the views.
#pragma once

#include "services/tables/coordinator/coordinator.h"
#include "services/tables/view/projection.h"

namespace asterism::tables {

/// Takes such mutations over from the ReplicaService. Used by one core.
class ViewWriter {
 public:
  /// All must outlive it.
  ViewWriter(Member& member, const Schema& schema, ReplicaService& service, Replica& replica, Coordinator& coordinator);

  /// Writes to a local quorum of the views' replicas, or else as hints. False: some were neither.
  Task<bool> publish(std::vector<TableMutation> mutations);

  struct Counters {
    uint64_t rows = 0, failures = 0;
  };
  const Counters& counters() const { return counters_; }

 private:
  /// A row of a base table as the views were last told it, encoded. Writes of one row that overlap continue from here,
  /// so each key that one of them publishes is deleted by a later one.
  using Published = std::optional<Bytes>;
  struct ChangedRow {
    uint32_t table = 0;
    RowKey key;
    InUse<Published>::Handle published;
  };
  struct DeletedRows {
    ReadCommand read;
    PartitionHead head_before;
  };
  struct Changes {
    std::deque<ChangedRow> rows;
    std::vector<DeletedRows> ranges;
  };

  Task<Status> write(RequestView view, std::vector<Bytes> mutations);
  Task<Status> look_before(BytesView mutation, Changes& changes);
  Status note_deletion(const MutationView& mutation, BytesView head, Changes& changes);
  Result<Bytes> stored_row(uint32_t table, const RowKey& key);
  Task<Status> publish_rows(const std::deque<ChangedRow>& rows);
  Task<Status> publish_deletions(DeletedRows deleted);
  size_t add_changes(uint32_t table, const RowKey& key, const Row& before, const Row& after,
                     std::vector<TableMutation>& out) const;

  const Defects& defects_;
  Executor& executor_;
  const Schema& schema_;
  ReplicaService& service_;
  Replica& replica_;
  Coordinator& coordinator_;
  InUse<Published> published_;  // by storage key
  Semaphore writes_, publishing_;
  Counters counters_;
  TaskGroup tasks_;
};

}  // namespace asterism::tables
