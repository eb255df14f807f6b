#include "engine/runtime/real/local_tree.h"

#include <algorithm>
#include <filesystem>

#include "engine/runtime/real/system_file.h"

namespace asterism {

Result<LocalEntry> find_local_entry(const std::string& path, bool follows_link) {
  std::error_code error;
  const auto status =
      follows_link ? std::filesystem::status(path, error) : std::filesystem::symlink_status(path, error);
  LocalEntry entry;
  if (std::filesystem::is_directory(status)) entry.kind = LocalEntry::Kind::directory;
  if (std::filesystem::is_symlink(status)) entry.kind = LocalEntry::Kind::link;
  if (std::filesystem::is_regular_file(status))
    entry = {.kind = LocalEntry::Kind::file, .bytes = std::filesystem::file_size(path, error)};
  if (error) return fail(error_from_errno(error.value(), path));
  return entry;
}

Result<std::vector<std::string>> list_local_names(const std::string& directory) {
  std::error_code error;
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator each(directory, error), end; !error && each != end; each.increment(error))
    names.push_back(each->path().filename());
  if (error) return fail(error_from_errno(error.value(), directory));
  std::ranges::sort(names);
  return names;
}

Result<std::string> read_link(const std::string& path) {
  std::error_code error;
  std::string target = std::filesystem::read_symlink(path, error);
  if (error) return fail(error_from_errno(error.value(), path));
  return target;
}

Status make_link(const std::string& path, const std::string& target) {
  std::error_code error;
  std::filesystem::create_symlink(target, path, error);
  if (error) return fail(error_from_errno(error.value(), path));
  return {};
}

}  // namespace asterism
