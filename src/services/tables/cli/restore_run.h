// One restore: reads folders of a snapshot, makes missing keyspaces, types and tables, and writes every version there
// is to the replicas that the cluster has now.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>

#include "engine/runtime/channel.h"
#include "engine/runtime/task_group.h"
#include "front/command/backup_nodes.h"
#include "front/command/progress_bar.h"
#include "services/tables/cli/restore_rows.h"
#include "services/tables/cli/snapshot_folder.h"
#include "services/tables/cli/target_schema.h"
#include "services/tables/replica/routing.h"

namespace asterism {

struct RestoreOptions {
  std::string data = default_data_folder;
  std::vector<std::string> folders;
  std::string keyspace, table;  // empty: all
  std::string new_table;        // the name that `table` gets; empty: its own
  tables::Consistency consistency = tables::Consistency::quorum;
  uint32_t replicas = 0;  // of keyspaces that are made; 0: as they were
  uint32_t concurrency = 8;
  bool schema_only = false;
  bool merges = false;  // a snapshot may be written into tables that exist
  bool json = false;
};

/// Used by one core. Holds `concurrency` bundles of 256 KiB, and what one partition's largest value takes.
class RestoreRun {
 public:
  RestoreRun(RealCore& core, const RestoreOptions& options);
  ~RestoreRun() { tasks_.cancel(); }

  /// To the end or to the first error. Written rows stay then, and running it again is safe.
  Task<Status> run();
  /// The same with the parts of a backup in the place of the folders. It also creates keyspaces without tables, and
  /// gives no keyspace more replicas than the cluster has nodes. Each write waits for `may_write`, and shares its
  /// error.
  Task<Status> run(std::vector<std::unique_ptr<SavedNode>> parts, std::function<Task<Status>()> may_write);
  /// Before run(): fails as that would if a keyspace or type cannot be created, and changes nothing.
  Task<Status> check(std::vector<std::unique_ptr<SavedNode>> parts);
  uint64_t rows() const { return rows_; }
  /// Where the restored keyspaces depart from the saved.
  const std::vector<std::string>& notes() const { return notes_; }
  bool begun() const { return begun_.ns != 0; }
  /// The summary, as words or as JSON.
  std::string summary() const;
  /// What the nodes of these folders held besides tables.
  LeftOut left_out() const;

 private:
  /// "shop", "orders"
  using TableName = std::pair<std::string, std::string>;

  Task<Status> open_folders();
  Status check_folders() const;
  Status choose_tables();
  Status check_tables_are_missing() const;
  std::set<std::string> chosen_keyspaces() const;
  Task<Status> make_missing();
  Task<Status> make_keyspace(std::string name);
  void fit_replication(tables::Keyspace& keyspace);
  Task<Status> create(Bytes command, const std::string& what);
  Result<tables::Keyspace> keyspace_to_make(const std::string& name) const;
  Result<std::vector<tables::TypeDefinition>> types_to_make() const;
  const tables::Keyspace& saved_keyspace(const std::string& name) const;
  tables::TablePtr saved_table(const TableName& name) const;
  tables::TablePtr target_table(const TableName& name) const;
  tables::Table table_to_make(const TableName& name);
  Status map_tables();
  Task<Status> write_tables();
  Task<Status> write_hints();
  Status add_hint(const SavedNode& folder, BytesView value, MutationBundle& bundle);
  Task<Status> send(Bytes bundle);
  Task<void> deliver(Bytes bundle, Semaphore::Permit permit, size_t first);
  Task<void> show_regularly();
  void note(const std::string& words);

  RealCore& core_;
  const RestoreOptions& options_;
  std::unique_ptr<BackupNodes> nodes_;
  std::vector<std::unique_ptr<SavedNode>> folders_;
  bool is_backup_ = false;
  std::function<Task<Status>()> may_write_ = [] { return finished(Status()); };
  std::vector<std::string> notes_;
  std::vector<TableName> tables_;
  TargetSchema target_;
  std::map<std::pair<const SavedNode*, uint32_t>, std::pair<uint32_t, ColumnMap>> maps_;

  std::optional<VersionReader> reader_;
  size_t tables_done_ = 0, keyspaces_made_ = 0, tables_made_ = 0;
  uint64_t rows_ = 0, hints_ = 0, bytes_ = 0, retries_ = 0, bundles_ = 0;
  Semaphore permits_;
  Instant latest_answer_{0}, begun_{0};
  std::optional<Error> failure_;
  std::string doing_;
  ProgressBar bar_;
  TaskGroup deliveries_, tasks_;
};

}  // namespace asterism
