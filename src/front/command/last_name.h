// The last part of a path, here or in the cluster.
#pragma once

#include <string>

namespace asterism {

/// "c" of "/a/b/c/".
inline std::string last_name(std::string path) {
  while (path.ends_with('/')) path.pop_back();
  return path.substr(path.rfind('/') + 1);
}

}  // namespace asterism
