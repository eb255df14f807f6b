// The memory of a Lua state: how much it has, and which process has allocated it. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

namespace asterism::applications::lua {

/// Numbers tables, functions and coroutines in the order in which they are created.
using Serial = uint64_t;

class Heap {
 public:
  /// The blocks that one process has allocated, and that are not freed yet. Share 0 is that of no process.
  using Share = uint32_t;

  /// It never has more than `room` bytes.
  explicit Heap(size_t room) : room_(room) {}

  /// As lua_Alloc. New and resized blocks count for the share, but those that no process has allocated never do.
  void* reallocate(void* block, size_t old_size, size_t size, Share share);
  /// `block` is a table, a function or a coroutine.
  static Serial serial_of(const void* block);

  Share open_share();
  void mark_as_request(Share share);
  /// The share's present blocks belong to no process from now on.
  void settle(Share share);
  void close_share(Share share);

  size_t bytes() const { return bytes_; }
  size_t bytes_of(Share share) const { return shares_[share].bytes; }
  size_t common_bytes() const { return bytes_of(0); }
  size_t request_bytes() const { return request_bytes_; }
  bool is_request(Share share) const { return shares_[share].is_request; }
  // The next two take time in proportion to the shares.
  /// 0 if all are empty.
  Share largest_request() const;
  /// The fewest shares that have so many bytes together, or all that are not empty.
  std::set<Share> largest_shares(size_t bytes) const;
  /// 0 while all strings are shorter than 64 KiB; one more for each doubling of the longest, up to 5.
  int long_string_class() const;

 private:
  struct Header;
  struct Tally {
    size_t bytes = 0;
    uint32_t generation = 0;  // blocks of earlier generations count for share 0
    bool is_request = false;
  };
  void add(Share share, size_t bytes);
  void subtract(Share share, size_t bytes);
  void forget(const Header& header, size_t size);

  const size_t room_;
  size_t bytes_ = 0, request_bytes_ = 0;
  Serial serial_ = 0;
  std::vector<Tally> shares_{1};
  std::vector<Share> closed_;
  std::array<uint32_t, 5> long_strings_{};  // their number by class, from class 1
};

}  // namespace asterism::applications::lua
