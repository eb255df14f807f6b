#include "engine/runtime/sim/empty_folder.h"

#include "engine/base/assert.h"

namespace asterism::sim {

void empty_folder(FileStore& store, const std::string& folder) {
  store.connect();
  for (const DirectoryEntry& entry : store.list(folder).value_or(std::vector<DirectoryEntry>())) {
    const std::string path = folder.empty() ? entry.name : folder + "/" + entry.name;
    if (entry.directory) empty_folder(store, path);
    ASSERT((entry.directory ? store.remove_directory(path) : store.remove(path)).has_value());
  }
  (void)store.sync_directory(folder);
}

}  // namespace asterism::sim
