#include "services/files/mount/pending_writes.h"

#include <algorithm>

namespace asterism {

void PendingWrites::write(uint64_t offset, BytesView bytes) {
  if (bytes.empty()) return;
  const uint64_t end = offset + bytes.size();
  auto next = ranges_.upper_bound(offset);
  auto into = next;
  if (next != ranges_.begin() && std::prev(next)->first + std::prev(next)->second.size() >= offset) {
    into = std::prev(next);
  } else {
    into = ranges_.emplace_hint(next, offset, Bytes());
  }
  Bytes& range = into->second;
  const size_t before = range.size(), at = offset - into->first;
  const size_t inside = std::min(bytes.size(), range.size() - at);
  std::ranges::copy(bytes.substr(0, inside), range.begin() + static_cast<ptrdiff_t>(at));
  range += bytes.substr(inside);
  bytes_ += range.size() - before;
  // Merges the following ranges that it overlaps or touches.
  while (next != ranges_.end() && next->first <= end) {
    const uint64_t here = into->first + range.size();
    bytes_ -= next->second.size();
    if (next->first + next->second.size() > here) {
      const BytesView rest = BytesView(next->second).substr(here - next->first);
      range += rest;
      bytes_ += rest.size();
    }
    next = ranges_.erase(next);
  }
}

PendingWrites PendingWrites::take(size_t ranges_max, uint64_t bytes_max) {
  PendingWrites taken;
  while (!ranges_.empty() && taken.ranges_.size() < ranges_max) {
    auto first = ranges_.begin();
    const uint64_t room = bytes_max - taken.bytes_;
    if (first->second.size() > room && !taken.empty()) break;
    const size_t size = std::min<uint64_t>(first->second.size(), room);
    auto node = ranges_.extract(first);
    if (size < node.mapped().size()) {
      ranges_.emplace(node.key() + size, node.mapped().substr(size));
      node.mapped().resize(size);
    }
    bytes_ -= size;
    taken.bytes_ += size;
    taken.ranges_.insert(std::move(node));
  }
  return taken;
}

uint64_t PendingWrites::end() const {
  return ranges_.empty() ? 0 : ranges_.rbegin()->first + ranges_.rbegin()->second.size();
}

std::optional<Bytes> PendingWrites::read(uint64_t offset, size_t size) const {
  const auto next = ranges_.upper_bound(offset);
  if (next == ranges_.begin()) return std::nullopt;
  const auto& [begin, bytes] = *std::prev(next);
  if (begin + bytes.size() < offset + size) return std::nullopt;
  return bytes.substr(offset - begin, size);
}

bool PendingWrites::touches(uint64_t offset, uint64_t size) const {
  auto next = ranges_.upper_bound(offset);
  if (next != ranges_.begin() && std::prev(next)->first + std::prev(next)->second.size() > offset) return true;
  return next != ranges_.end() && next->first < offset + size;
}

}  // namespace asterism
