// Reads and commits Iceberg tables in the cluster's files.
//
// A table's pointer is the name of the one file in its folder _head, which is that of its metadata. A commit renames
// it. The rename is atomic and fails if another commit came first, and no name is used twice.
#pragma once

#include "engine/runtime/channel.h"
#include "services/streams/iceberg/manifests.h"
#include "services/streams/parquet/parquet_files.h"

namespace asterism::streams::iceberg {

/// Used by one core. Errors of all: those of FileAccess, and those of a malformed file, with its path.
class Tables {
 public:
  /// Yields the metadata that follows the version, or none to commit nothing. It notes the files that it writes for
  /// this attempt alone.
  using Edit = std::function<Task<SqlResult<std::optional<Metadata>>>(VersionPtr, std::vector<std::string>& written)>;

  /// The arguments must outlive it.
  Tables(const ServiceContext& of_service, parquet::ParquetFiles& parquet_files)
      : context(of_service), parquet(parquet_files), tasks_(context.executor) {}
  void start() { is_running_ = true; }
  void stop();

  /// Names a folder for a new table, in the owner's bucket.
  Home new_home(const std::string& owner, std::string table_name);
  /// Only the owner may enter the folder.
  Task<SqlStatus> make_home(Home home);
  /// None unless new_home() could have chosen that location.
  static std::optional<Home> home_at(const std::string& owner, std::string_view location);
  /// It makes the home too. Errors also: duplicate_table, if the folder has a table.
  Task<SqlResult<VersionPtr>> create(Home home, Metadata metadata);
  /// It has every commit that has completed. Errors also: undefined_table.
  Task<SqlResult<VersionPtr>> load(Home home);
  /// Calls `edit` again while other commits come first. Errors also: those of `edit` and of check_metadata(),
  /// serialization_failure, statement_completion_unknown. Only after the last one the commit may have happened.
  Task<SqlResult<VersionPtr>> commit(Home home, Edit edit);

  /// None for a null snapshot, which must outlive the task.
  Task<SqlResult<std::shared_ptr<const Manifests>>> manifests(Home home, const json::object* snapshot);
  Task<SqlResult<std::shared_ptr<const ManifestEntries>>> entries(Home home, std::string manifest_location);
  /// Of the current snapshot. Errors also: feature_not_supported, for files that no query could read rightly.
  Task<SqlResult<std::shared_ptr<const Contents>>> contents(VersionPtr version);
  /// Reads the rows of a job's columns from a file on this node, and gives `take` row lists.
  Task<SqlStatus> scan(Home home, std::string path, parquet::wire::Job job, std::vector<bool> needed,
                       std::function<Task<SqlStatus>(Bytes rows)> take);

  /// Tells the upkeep of all nodes that a statement rewrites files, until the returned path is removed or half an hour
  /// has passed.
  Task<SqlResult<std::string>> announce_rewrite(Home home);
  /// Also removes the announcements that have run out.
  Task<SqlResult<bool>> is_being_rewritten(Home home);

  Task<SqlStatus> write_file(Home home, std::string path, Bytes content);
  // These three leave a file where they cannot remove it.
  Task<void> remove(std::string owner, std::vector<std::string> paths);
  void remove_later(std::string owner, std::vector<std::string> paths);
  /// The folders of the tables that the change of the catalog has dropped. The arguments must outlive the task.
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
  /// Files never change, so what was read is kept, with an estimate of its memory. Each type has keys of its own.
  std::map<std::string, std::pair<std::shared_ptr<const void>, size_t>> kept_;
  size_t kept_bytes_ = 0;
  Semaphore manifest_reads_{2};  // each may take much memory, and a compute thread for long
  /// By folder, while it is used: this node's commits of a table would make one another start again.
  std::map<std::string, std::weak_ptr<Semaphore>> commit_turns_;
  TaskGroup tasks_;
};

}  // namespace asterism::streams::iceberg
