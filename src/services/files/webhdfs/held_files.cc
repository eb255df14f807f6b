#include "services/files/webhdfs/held_files.h"

namespace asterism::webhdfs {

HeldFiles::HeldFiles(Executor& executor) : executor_(executor), tasks_(executor) { tasks_.spawn(release_expired()); }

bool HeldFiles::hold(const Key& key, std::shared_ptr<FileReader> reader) {
  const auto earlier = find(key);
  const size_t others = memory_bytes_ - (earlier != nullptr ? earlier->memory_bytes() : 0);
  if (reader == nullptr || others + reader->memory_bytes() > memory_bytes_max) reader = earlier;
  if (reader == nullptr) return false;
  memory_bytes_ = others + reader->memory_bytes();
  held_[key] = {std::move(reader), executor_.now() + held_for};
  return true;
}

void HeldFiles::release(const Key& key) {
  if (const auto reader = find(key)) memory_bytes_ -= reader->memory_bytes();
  held_.erase(key);
}

std::shared_ptr<FileReader> HeldFiles::find(const Key& key) const {
  const auto found = held_.find(key);
  return found == held_.end() ? nullptr : found->second.reader;
}

Task<void> HeldFiles::release_expired() {
  while (true) {
    co_await sleep_for(held_for);
    std::vector<Key> expired;
    for (const auto& [key, held] : held_)
      if (held.until <= executor_.now()) expired.push_back(key);
    for (const Key& key : expired) release(key);
  }
}

}  // namespace asterism::webhdfs
