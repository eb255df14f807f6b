// Where records lie in the write-ahead log. Stores count in these positions too.
#pragma once

#include <compare>
#include <cstdint>

#include "engine/base/bytes.h"
#include "engine/base/id.h"

namespace asterism {

/// Where a record begins in a log: the base of its segment plus the offset in that segment's file. Positions grow with
/// every append and are never used twice, not even for records that a crash took away. 0 comes before every record.
struct Position {
  uint64_t value = 0;
  constexpr auto operator<=>(const Position&) const = default;
  static constexpr Position last() { return {UINT64_MAX}; }
};

/// One record as it is replayed or read. `payload` is a view of the reader's buffer.
struct Record {
  Position position;
  ShardId owner;
  uint8_t kind = 0;
  BytesView payload;
};

/// Larger payloads are refused when written and taken for damage when read.
inline constexpr size_t max_payload_bytes = 64u << 20;

}  // namespace asterism
