#include "services/keys/zookeeper/path.h"

#include <algorithm>

#include "engine/base/assert.h"
#include "engine/base/utf8.h"
#include "services/keys/zookeeper/limits.h"

namespace asterism::keys::zookeeper {

bool is_valid_path(BytesView path) {
  if (path == root_path) return true;
  if (!path.starts_with('/') || path.size() > path_bytes_max || !is_utf8(path)) return false;
  if (std::ranges::any_of(path, [](unsigned char c) { return c < ' ' || c == 0x7f; })) return false;
  while (!path.empty()) {
    path.remove_prefix(1);
    const BytesView name = path.substr(0, path.find('/'));
    if (name.empty() || name == "." || name == "..") return false;
    path.remove_prefix(name.size());
  }
  return true;
}

bool is_built_in(BytesView path) { return std::ranges::find(built_in_paths, path) != std::end(built_in_paths); }

BytesView parent_of(BytesView path) {
  ASSERT(path.size() > 1 && path.starts_with('/'));
  return path.substr(0, std::max<size_t>(path.rfind('/'), 1));
}

BytesView name_of(BytesView path) { return path.substr(path.rfind('/') + 1); }

}  // namespace asterism::keys::zookeeper
