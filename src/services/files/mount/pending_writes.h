// Writes to a file that no node has yet: ranges that neither overlap nor touch one another. Pure.
#pragma once

#include <map>
#include <optional>

#include "engine/base/bytes.h"

namespace asterism {

class PendingWrites {
 public:
  /// Overwrites pending bytes.
  void write(uint64_t offset, BytesView bytes);
  /// The first ranges, in order; at least one.
  PendingWrites take(size_t ranges_max, uint64_t bytes_max);
  void clear() { *this = {}; }

  bool empty() const { return ranges_.empty(); }
  uint64_t bytes() const { return bytes_; }
  /// Where the last range ends; 0 where there is none.
  uint64_t end() const;
  /// All of these bytes, if they are here.
  std::optional<Bytes> read(uint64_t offset, size_t size) const;
  bool touches(uint64_t offset, uint64_t size) const;
  const std::map<uint64_t, Bytes>& ranges() const { return ranges_; }

 private:
  std::map<uint64_t, Bytes> ranges_;  // by their offsets
  uint64_t bytes_ = 0;
};

}  // namespace asterism
