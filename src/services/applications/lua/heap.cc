#include "services/applications/lua/heap.h"

#include <algorithm>
#include <bit>
#include <cstdlib>
#include <lua.hpp>

namespace asterism::applications::lua {

/// Lies in front of each block.
struct Heap::Header {
  Serial serial : 61;
  Serial string_class : 3;
  Share share;
  uint32_t generation;
};

Serial Heap::serial_of(const void* block) { return static_cast<const Header*>(block)[-1].serial; }

void Heap::add(Share share, size_t bytes) {
  bytes_ += bytes;
  shares_[share].bytes += bytes;
  if (shares_[share].is_request) request_bytes_ += bytes;
}

void Heap::subtract(Share share, size_t bytes) {
  bytes_ -= bytes;
  shares_[share].bytes -= bytes;
  if (shares_[share].is_request) request_bytes_ -= bytes;
}

void Heap::forget(const Header& header, size_t size) {
  subtract(shares_[header.share].generation == header.generation ? header.share : 0, sizeof(Header) + size);
  if (header.string_class != 0) --long_strings_[header.string_class - 1];
}

void* Heap::reallocate(void* block, size_t old_size, size_t size, Share share) {
  Header* header = block == nullptr ? nullptr : static_cast<Header*>(block) - 1;
  if (size == 0) {
    if (header != nullptr) forget(*header, old_size);
    std::free(header);
    return nullptr;
  }
  const size_t before = header == nullptr ? 0 : sizeof(Header) + old_size;
  if (size > room_ || bytes_ - before + sizeof(Header) + size > room_) return nullptr;
  void* const moved = std::realloc(header, sizeof(Header) + size);
  if (moved == nullptr) return nullptr;
  header = static_cast<Header*>(moved);
  if (before != 0) forget(*header, old_size);
  // Lua's table of strings is such a block, and any process may be the one that makes it double.
  if (before != 0 && header->share == 0) share = 0;
  // Lua passes the type of a new block in the place of its old size.
  const size_t type = before == 0 ? old_size : LUA_TNIL;
  const bool is_numbered = type == LUA_TTABLE || type == LUA_TFUNCTION || type == LUA_TTHREAD;
  const size_t string_class =
      type == LUA_TSTRING ? std::min<size_t>(std::bit_width(size >> 16), long_strings_.size()) : 0;
  *header = {is_numbered ? ++serial_ : 0, string_class, share, shares_[share].generation};
  if (string_class != 0) ++long_strings_[string_class - 1];
  add(share, sizeof(Header) + size);
  return header + 1;
}

Heap::Share Heap::open_share() {
  if (closed_.empty()) {
    shares_.emplace_back();
    return static_cast<Share>(shares_.size() - 1);
  }
  const Share share = closed_.back();
  closed_.pop_back();
  return share;
}

void Heap::mark_as_request(Share share) {
  settle(share);
  shares_[share].is_request = true;
}

void Heap::settle(Share share) {
  const size_t bytes = shares_[share].bytes;
  if (bytes == 0) return;
  subtract(share, bytes);
  add(0, bytes);
  ++shares_[share].generation;
}

void Heap::close_share(Share share) {
  settle(share);
  shares_[share].is_request = false;
  closed_.push_back(share);
}

Heap::Share Heap::largest_request() const {
  Share largest = 0;
  size_t most = 0;
  for (Share share = 1; share < shares_.size(); ++share) {
    if (shares_[share].bytes <= most || !shares_[share].is_request) continue;
    largest = share;
    most = shares_[share].bytes;
  }
  return largest;
}

std::set<Heap::Share> Heap::largest_shares(size_t bytes) const {
  std::vector<Share> all;
  for (Share share = 1; share < shares_.size(); ++share)
    if (bytes_of(share) > 0) all.push_back(share);
  std::ranges::sort(all, std::greater(), [this](Share share) { return std::pair(bytes_of(share), share); });
  std::set<Share> largest;
  for (size_t i = 0, sum = 0; i < all.size() && sum < bytes; ++i) {
    largest.insert(all[i]);
    sum += bytes_of(all[i]);
  }
  return largest;
}

int Heap::long_string_class() const {
  int string_class = static_cast<int>(long_strings_.size());
  while (string_class > 0 && long_strings_[string_class - 1] == 0) --string_class;
  return string_class;
}

}  // namespace asterism::applications::lua
