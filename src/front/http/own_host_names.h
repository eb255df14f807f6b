// The host names by which browsers may reach this process.
#pragma once

#include <string>
#include <vector>

namespace asterism {

/// is_same_origin() accepts these beside `localhost`. A node's process sets them before it serves.
inline std::vector<std::string>& own_host_names() {
  static std::vector<std::string> names;
  return names;
}

}  // namespace asterism
