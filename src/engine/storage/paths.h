// Paths on a Disk.
#pragma once

#include <string>

namespace asterism {

/// Empty for a name at the top.
inline std::string parent_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

}  // namespace asterism
