#include "node/folder_size.h"

#include "engine/runtime/io.h"

namespace asterism {

constexpr Duration folder_count_pause_min = 2s;
constexpr int pause_per_count = 100;

std::optional<uint64_t> FolderSize::bytes() {
  if (tasks_.size() == 0 && executor_.now() >= next_count_) tasks_.spawn(count());
  return bytes_;
}

Task<void> FolderSize::count() {
  const Instant begun = executor_.now();
  uint64_t sum = 0;
  for (std::vector<std::string> folders{""}; !folders.empty();) {
    const std::string folder = std::move(folders.back());
    folders.pop_back();
    const auto entries = co_await list(disk_, folder);
    if (!entries) continue;  // it was removed meanwhile
    for (const DirectoryEntry& entry : *entries) {
      sum += entry.size;
      if (entry.directory) folders.push_back(folder.empty() ? entry.name : folder + "/" + entry.name);
    }
  }
  bytes_ = sum;
  next_count_ = executor_.now() + std::max(folder_count_pause_min, (executor_.now() - begun) * pause_per_count);
}

}  // namespace asterism
