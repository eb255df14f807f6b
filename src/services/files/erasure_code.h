// Reed-Solomon codes of pieces. Pure.
//
// A piece is cut into `data` fragments of equal length, the last padded with zeros. The `parity` fragments follow, by
// the rows of ISA-L's Cauchy matrix. Any `data` fragments give all others.
#pragma once

#include <map>

#include "engine/base/bytes.h"

namespace asterism {

struct CodingLayout {
  static constexpr uint8_t parity_max = 2;

  /// 1 + 0 is the piece as it is, and is kept in copies.
  uint8_t data = 1, parity = 0;

  size_t fragments() const { return size_t{data} + parity; }
  uint64_t fragment_bytes(uint64_t piece_bytes) const { return (piece_bytes + data - 1) / data; }
  bool operator==(const CodingLayout&) const = default;
};

/// Computes a range of fragment `wanted`. `known`: the same range of exactly `layout.data` fragments, by their indexes.
Bytes compute_fragment(CodingLayout layout, size_t wanted, const std::map<size_t, Bytes>& known);

}  // namespace asterism
