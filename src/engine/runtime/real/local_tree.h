// Trees of files with their symbolic links, for commands that copy them. Errors of all: not_found, io.
#pragma once

#include <string>
#include <vector>

#include "engine/base/result.h"

namespace asterism {

struct LocalEntry {
  enum class Kind : uint8_t { file, directory, link, other };
  Kind kind = Kind::other;
  uint64_t bytes = 0;
};

Result<LocalEntry> find_local_entry(const std::string& path, bool follows_link);
/// Sorted. Unlike list_folder(), it has links that lead nowhere.
Result<std::vector<std::string>> list_local_names(const std::string& directory);
Result<std::string> read_link(const std::string& path);
/// Errors: also already_exists.
Status make_link(const std::string& path, const std::string& target);

}  // namespace asterism
