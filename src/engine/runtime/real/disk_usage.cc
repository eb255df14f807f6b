#include "engine/runtime/real/disk_usage.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <filesystem>

#include "engine/runtime/real/system_file.h"

namespace asterism {

uint64_t disk_bytes_in(const std::string& folder) {
  constexpr uint64_t stat_block_bytes = 512;
  uint64_t bytes = 0;
  std::error_code error;
  std::filesystem::recursive_directory_iterator each(folder, std::filesystem::directory_options::skip_permission_denied,
                                                     error);
  for (; !error && each != std::filesystem::end(each); each.increment(error))
    if (struct stat found{}; ::lstat(each->path().c_str(), &found) == 0)
      bytes += static_cast<uint64_t>(found.st_blocks) * stat_block_bytes;
  return bytes;
}

Result<FileSystemRoom> room_of(const std::string& folder) {
  struct stat found{};
  struct statvfs space{};
  if (::stat(folder.c_str(), &found) != 0 || ::statvfs(folder.c_str(), &space) != 0)
    return fail(error_from_errno(errno, "measure " + folder));
  return FileSystemRoom{.device = found.st_dev, .free_bytes = space.f_bavail * space.f_frsize};
}

}  // namespace asterism
