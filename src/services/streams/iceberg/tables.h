// Reads and commits Iceberg tables in the cluster's files.
//
// A table's pointer is the only file in its folder _head, and has the name of the current metadata file. A commit
// renames the pointer. The rename is atomic and fails if another commit came first, and no name is used twice.
#pragma once

#include "engine/runtime/channel.h"
#include "services/streams/iceberg/manifests.h"
#include "services/streams/parquet/parquet_files.h"

namespace asterism::streams::iceberg {

/// Used by one core. Errors of all calls: those of FileAccess, and those of a malformed file, with its path.
class Tables {
 public:
  /// Returns the metadata that follows the given version, or none to commit nothing. Adds to `written` the files that
  /// it writes for this attempt alone.
  using Edit = std::function<Task<SqlResult<std::optional<Metadata>>>(VersionPtr, std::vector<std::string>& written)>;

  /// The arguments must outlive it.
  Tables(const ServiceContext& of_service, parquet::ParquetFiles& parquet_files)
      : context(of_service), parquet(parquet_files), tasks_(context.executor) {}
  void start() { is_running_ = true; }
  void stop();

  /// Names a folder for a new table, in the owner's bucket.
  Home new_home(const std::string& owner, std::string table_name);
  /// Creates the table's folder, which only the owner may enter.
  Task<SqlStatus> make_home(Home home);
  /// Returns the home at `location`, or none if new_home() could not have chosen that location.
  static std::optional<Home> home_at(const std::string& owner, std::string_view location);
  /// Creates the table, and its folder too. Errors also: duplicate_table, if the folder has a table.
  Task<SqlResult<VersionPtr>> create(Home home, Metadata metadata);
  /// Returns the latest version, which includes every completed commit. Errors also: undefined_table.
  Task<SqlResult<VersionPtr>> load(Home home);
  /// Commits the result of `edit`, and retries while other commits come first. Errors also: those of `edit` and of
  /// check_metadata(), serialization_failure, statement_completion_unknown (the only one that leaves the outcome open).
  Task<SqlResult<VersionPtr>> commit(Home home, Edit edit);

  /// Returns the snapshot's manifests, or an empty list if `snapshot` is null. The snapshot must outlive the task.
  Task<SqlResult<std::shared_ptr<const Manifests>>> manifests(Home home, const json::object* snapshot);
  Task<SqlResult<std::shared_ptr<const ManifestEntries>>> entries(Home home, std::string manifest_location);
  /// Returns the current snapshot's files. Errors also: feature_not_supported, for files that queries would misread.
  Task<SqlResult<std::shared_ptr<const Contents>>> contents(VersionPtr version);
  /// Scans the job's columns of a file on this node, and passes the rows to `take` as row lists.
  Task<SqlStatus> scan(Home home, std::string path, parquet::wire::Job job, std::vector<bool> needed,
                       std::function<Task<SqlStatus>(Bytes rows)> take);

  /// Tells the upkeep of all nodes that a statement rewrites files, until the returned path is removed or half an hour
  /// has passed.
  Task<SqlResult<std::string>> announce_rewrite(Home home);
  /// Whether an announce_rewrite() for the table is in effect. Also removes expired announcements.
  Task<SqlResult<bool>> is_being_rewritten(Home home);

  Task<SqlStatus> write_file(Home home, std::string path, Bytes content);
  // These three functions ignore errors, and so may leave files behind.
  Task<void> remove(std::string owner, std::vector<std::string> paths);
  void remove_later(std::string owner, std::vector<std::string> paths);
  /// Removes the folders of the tables that the catalog change has dropped. The arguments must outlive the task.
  Task<void> remove_dropped(const Schema& before, const proto::CatalogChange& change);

  std::string new_uuid();
  int64_t now_ms() const { return context.clock.wall_now().us / 1000; }

  const ServiceContext& context;
  parquet::ParquetFiles& parquet;
  /// Called with the folder after each commit of this node.
  std::function<void(const std::string&)> on_commit = [](const std::string&) {};

 private:
  FileAccess& files() const { return *context.neighbours.files; }
  Task<SqlResult<Bytes>> read_file(Home home, std::string path, size_t bytes_max);
  template <class Parsed>
  Task<SqlResult<std::shared_ptr<const Parsed>>> read_avro(Home home, std::string location,
                                                           SqlResult<Parsed> (*parse)(BytesView));
  Task<SqlResult<std::string>> read_pointer(Home home);
  Task<SqlResult<VersionPtr>> write_version(Home home, uint64_t number, Metadata metadata,
                                            std::vector<std::string>& written);
  Task<SqlResult<bool>> swap_pointer(VersionPtr base, VersionPtr next, Instant deadline);
  Task<SqlResult<VersionPtr>> try_commit(Home home, Edit& edit, Instant deadline, std::vector<std::string>& written);

  template <class Kept>
  std::shared_ptr<const Kept> recall(const std::string& key) const {
    const auto found = kept_.find(key);
    return found == kept_.end() ? nullptr : std::static_pointer_cast<const Kept>(found->second.first);
  }
  void keep(const std::string& key, std::shared_ptr<const void> value, size_t bytes);

  bool is_running_ = false;
  /// A cache of parsed files, which never change, each with an estimate of its memory. Each type has keys of its own.
  std::map<std::string, std::pair<std::shared_ptr<const void>, size_t>> kept_;
  size_t kept_bytes_ = 0;
  Semaphore manifest_reads_{2};  // each read may take much memory, and hold a compute thread for long
  /// A lock for each folder in use. Without it, this node's commits to one table would force one another to retry.
  std::map<std::string, std::weak_ptr<Semaphore>> commit_turns_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams::iceberg
