#include "engine/runtime/real/file_mode.h"

#include <sys/stat.h>

#include <cerrno>

#include "engine/runtime/real/system_file.h"

namespace asterism {

Result<uint32_t> mode_of_file(const std::string& path) {
  struct stat status;
  if (::stat(path.c_str(), &status) != 0) return fail(error_from_errno(errno, "read the mode of " + path));
  return status.st_mode & ALLPERMS;
}

uint32_t creation_mask() {
  static const mode_t mask = [] {
    const mode_t before = ::umask(0077);
    ::umask(before);
    return before;
  }();
  return mask;
}

}  // namespace asterism
