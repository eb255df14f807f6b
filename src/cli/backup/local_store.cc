// A backup store in a folder of this machine.
#include <algorithm>
#include <optional>

#include "cli/backup/backup_store.h"
#include "engine/runtime/real/files.h"

namespace asterism {
namespace {

class LocalStore final : public BackupStore {
 public:
  explicit LocalStore(std::string path) : path_(std::move(path)) {}

  Result<Contents> contents() override {
    if (file_exists(path_of(backup_chunks_folder))) return Contents::backups;
    const auto names = list_folder(path_);
    if (!names && names.error().code == ErrorCode::not_found) return Contents::nothing;
    if (!names) return fail(names.error());
    // The root of a new file system counts as empty.
    const bool is_empty = std::ranges::all_of(*names, [](const std::string& name) { return name == "lost+found"; });
    return is_empty ? Contents::nothing : Contents::other_files;
  }

  Result<std::vector<std::string>> list(const std::string& folder) override {
    TRY(const std::vector<std::string> entries, list_folder(path_of(folder)));
    std::vector<std::string> names;
    for (const std::string& entry : entries) {
      const std::string name = folder + "/" + entry;
      const bool is_folder = file_exists(path_of(name) + "/.");
      if (!is_folder) {
        names.push_back(name);
        continue;
      }
      TRY(const std::vector<std::string> files, list_folder(path_of(name)));
      for (const std::string& file : files) names.push_back(name + "/" + file);
    }
    return names;
  }

  Result<Bytes> read(const std::string& name, uint64_t bytes_max) override {
    return read_file(path_of(name), bytes_max);
  }

  void prefetch(const std::string& name) override { prefetch_file(path_of(name)); }

  Status lock() override {
    TRY_STATUS(make_folders(path_));
    TRY_STATUS(change_file_mode(path_, 0077, 0));
    TRY_STATUS(make_folders(path_of(backup_chunks_folder)));
    TRY_STATUS(make_folders(path_of(backup_manifests_folder)));
    auto taken = FileLock::acquire(path_of(backup_lock_file));
    if (!taken && taken.error().code == ErrorCode::already_exists)
      return fail(ErrorCode::already_exists, "another backup into {} is running", path_);
    TRY(lock_, std::move(taken));
    return {};
  }

  /// The kernel holds the lock until the process ends.
  Status keep_lock() override { return {}; }

  Status write(const std::string& name, Buffer bytes) override {
    const std::string file = path_of(name);
    const std::string folder = file.substr(0, file.rfind('/'));
    if (!file_exists(folder)) TRY_STATUS(make_folders(folder));
    return write_file_unsynced(file, std::move(bytes));
  }

  Status create(const std::string& name, BytesView bytes) override { return write_file(path_of(name), bytes); }
  Status remove(const std::string& name) override { return remove_file(path_of(name)); }
  Status sync() override { return sync_file_system(path_); }

 private:
  std::string path_of(const std::string& name) const { return path_ + "/" + name; }

  const std::string path_;
  std::optional<FileLock> lock_;
};

}  // namespace

std::unique_ptr<BackupStore> make_local_store(std::string path) {
  return std::make_unique<LocalStore>(std::move(path));
}

}  // namespace asterism
