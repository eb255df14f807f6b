#include "engine/runtime/real/file_kind.h"

#include <filesystem>

#include "engine/runtime/real/system_file.h"

namespace asterism {

bool leads_to_regular_file(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_regular_file(path, missing);
}

bool leads_to_special_file(const std::string& path) {
  std::error_code missing;
  return std::filesystem::is_other(path, missing);
}

bool is_linked_file(const std::string& path) {
  std::error_code missing;
  const uintmax_t names = std::filesystem::hard_link_count(path, missing);
  return !missing && (names > 1 || std::filesystem::is_symlink(path, missing));
}

Result<std::string> resolved_path(const std::string& path) {
  std::error_code error;
  std::string resolved = std::filesystem::canonical(path, error);
  if (error) return fail(error_from_errno(error.value(), "open " + path));
  return resolved;
}

}  // namespace asterism
