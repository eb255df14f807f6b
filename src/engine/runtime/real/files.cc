#include "engine/runtime/real/files.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

#include "engine/runtime/real/loop_descriptor.h"
#include "engine/runtime/real/system_file.h"

namespace asterism {

Result<Bytes> read_file(const std::string& path, uint64_t max_bytes) {
  TRY(Descriptor file, open_file(path, OpenMode::read));
  TRY(uint64_t size, size_of_file(file.get(), path));
  // Files of /proc claim to be empty.
  const uint64_t most = size == 0 ? std::min<uint64_t>(max_bytes, 64 << 10) : size;
  if (most > max_bytes) return fail(ErrorCode::too_large, "{} has more than {} bytes", path, max_bytes);
  return read_file_at(file.get(), 0, most, path);
}

Status write_file(const std::string& path, BytesView content) {
  const std::string temporary = fmt::format("{}.{}.tmp", path, getpid());
  if (Status removed = unlink_file(temporary); !removed && removed.error().code != ErrorCode::not_found) return removed;
  TRY(Descriptor file, open_file(temporary, OpenMode::create));
  TRY_STATUS(write_all(file.get(), {Bytes(content)}, temporary));
  TRY_STATUS(sync_data(file.get(), temporary));
  TRY_STATUS(rename_file(temporary, path));
  const size_t slash = path.rfind('/');
  return sync_folder(slash == std::string::npos ? "." : path.substr(0, slash + 1));
}

void prefetch_file(const std::string& path) {
  if (const auto file = open_file(path, OpenMode::read)) (void)::posix_fadvise(file->get(), 0, 0, POSIX_FADV_WILLNEED);
}

Status write_file_unsynced(const std::string& path, Buffer content) {
  if (Status removed = unlink_file(path); !removed && removed.error().code != ErrorCode::not_found) return removed;
  TRY(Descriptor file, open_file(path, OpenMode::create));
  TRY_STATUS(write_all(file.get(), pieces_of(std::move(content)), path));
  begin_write_back(file.get());
  return {};
}

Status sync_file_system(const std::string& folder) {
  const Descriptor opened(::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (opened.get() < 0 || ::syncfs(opened.get()) != 0) return fail(error_from_errno(errno, "sync " + folder));
  return {};
}

Status remove_file(const std::string& path) { return unlink_file(path); }
Status rename_path(const std::string& from, const std::string& to) { return rename_file(from, to); }
Status make_folders(const std::string& path) { return make_folder(path); }
bool file_exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

Status change_file_mode(const std::string& path, uint32_t cleared, uint32_t set) {
  struct stat status;
  if (::stat(path.c_str(), &status) != 0) return fail(error_from_errno(errno, "read the mode of " + path));
  const mode_t before = status.st_mode & ALLPERMS;
  const mode_t after = (before & ~cleared) | set;
  if (after == before || ::chmod(path.c_str(), after) == 0) return {};
  return fail(error_from_errno(errno, "change the mode of " + path));
}

Result<std::vector<std::string>> list_folder(const std::string& path) {
  TRY(auto entries, list_entries(path));
  std::vector<std::string> names;
  for (DirectoryEntry& entry : entries) names.push_back(std::move(entry.name));
  return names;
}

Result<std::string> absolute_path(const std::string& path) {
  if (path.starts_with('/')) return path;
  char folder[PATH_MAX];
  if (!::getcwd(folder, sizeof folder)) return std::unexpected(error_from_errno(errno, "working folder"));
  std::string_view rest = path;
  while (rest.starts_with("./")) rest.remove_prefix(2);
  return rest.empty() || rest == "." ? std::string(folder) : fmt::format("{}/{}", folder, rest);
}

Result<FileLock> FileLock::acquire(const std::string& path) {
  auto file = open_file(path, OpenMode::create);
  if (!file && file.error().code == ErrorCode::already_exists) file = open_file(path, OpenMode::append);
  if (!file) return std::unexpected(file.error());
  if (::flock(file->get(), LOCK_EX | LOCK_NB) == 0) return FileLock(file->release());
  if (errno == EWOULDBLOCK) return fail(ErrorCode::already_exists, "{} is locked by another process", path);
  return std::unexpected(error_from_errno(errno, "lock " + path));
}

FileLock::~FileLock() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

namespace {

class RealFolderWatch final : public FolderWatch {
 public:
  RealFolderWatch(RealCore& core, Descriptor inotify, std::function<void()> changed)
      : inotify_(core, std::move(inotify)) {
    wait(std::move(changed));
  }

 private:
  void wait(std::function<void()> changed) {
    inotify_.wait_readable([this, changed = std::move(changed)](const Status&) {
      char events[4096];
      const bool has_events = ::read(inotify_.number(), events, sizeof events) > 0;
      wait(changed);
      // Last, because the function may destroy the watch.
      if (has_events) changed();
    });
  }

  LoopDescriptor inotify_;
};

}  // namespace

Result<std::unique_ptr<FolderWatch>> watch_folders(RealCore& core, const std::vector<std::string>& folders,
                                                   std::function<void()> changed) {
  Descriptor inotify(::inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
  if (inotify.get() < 0) return std::unexpected(error_from_errno(errno, "inotify"));
  for (const std::string& folder : folders) {
    if (::inotify_add_watch(inotify.get(), folder.c_str(), IN_CREATE | IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE) < 0)
      return std::unexpected(error_from_errno(errno, "watch " + folder));
  }
  return std::make_unique<RealFolderWatch>(core, std::move(inotify), std::move(changed));
}

}  // namespace asterism
