// Keys with their values, as commands and pages carry them. Pure.
//
// For each pair: how many bytes its key shares with the one before, as a varint; the rest of the key, with its length;
// the value's length plus 1 as a varint, or 0 for a removal; the value.
#pragma once

#include <vector>

#include "engine/storage/ordered_map.h"

namespace asterism::streams {

class PairListWriter {
 public:
  void add(BytesView key, std::optional<BytesView> value);
  void reserve(size_t bytes) { list_.reserve(bytes); }
  /// Of the pairs once they are read.
  size_t unpacked_bytes() const { return unpacked_bytes_; }
  /// The writer is empty afterwards.
  Bytes take();

 private:
  Bytes list_, previous_;
  size_t unpacked_bytes_ = 0;
};

/// The list must outlive it.
class PairListReader {
 public:
  explicit PairListReader(BytesView list) : in_(list) {}
  bool at_end() const { return in_.at_end(); }
  /// Moves to the next pair. Errors: corrupt.
  Status next();
  /// Valid until next().
  BytesView key() const { return key_; }
  std::optional<BytesView> value() const { return value_; }

 private:
  ByteReader in_;
  Bytes key_;
  std::optional<BytesView> value_;
};

/// Errors: corrupt.
Result<std::vector<OrderedMap::Change>> read_pair_list(BytesView list);

}  // namespace asterism::streams
