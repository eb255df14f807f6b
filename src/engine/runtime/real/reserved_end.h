// The end of a file whose next appends overwrite reserved bytes, zeros or old ones: it can be written directly, in
// whole blocks.
#pragma once

#include <cstdlib>
#include <memory>
#include <string>
#include <vector>

#include "engine/runtime/real/system_file.h"

namespace asterism {

/// Keeps the block in which the file ends, which each write begins with anew: its bytes are written again as they were,
/// so a write that the power cuts off harms none of them. One thread at a time.
class ReservedEnd {
 public:
  static constexpr uint64_t most_bytes = 256 << 10;  // of one write; larger ones cost more than a thread

  /// Up to there the file has bytes to overwrite.
  void reserve(uint64_t to) { reserved_ = to; }
  uint64_t reserved() const { return reserved_; }
  /// Other writes came, which may be in the page cache only, or the file was cut.
  void leave() { ready_ = false; }
  /// The system refuses direct writes to this file.
  void give_up() {
    ready_ = false;
    impossible_ = true;
  }
  /// Called when all that was written up to `end` is on the disk, to take over from there. Nothing where the file
  /// system has no direct writes.
  void follow(int descriptor, uint64_t end, const std::string& path);

  /// Whether so many bytes can be written directly at that place.
  bool takes(uint64_t offset, uint64_t bytes) const;
  /// The bytes to write, and their offset, for the pieces to follow the end. Stays until the next call.
  struct Blocks {
    BytesView bytes;
    uint64_t offset = 0;
  };
  Blocks prepare(const Buffers& pieces);
  /// Records that the bytes from prepare() are written.
  void advance();
  int descriptor() const { return direct_.get(); }

 private:
  struct Free {
    void operator()(char* bytes) const { std::free(bytes); }
  };
  void make_room(uint64_t bytes);

  Descriptor direct_;
  uint64_t reserved_ = 0, end_ = 0, next_end_ = 0;
  std::unique_ptr<char[], Free> blocks_;  // begins with what the file's last block holds
  uint64_t capacity_ = 0;
  bool ready_ = false, impossible_ = false;
};

}  // namespace asterism
