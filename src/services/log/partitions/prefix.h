// The compacted records of a partition. They lie in entries of its log, the chunks, which come after the batches that
// they were copied from. Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"
#include "engine/group/entry.h"

namespace asterism::log {

struct CompactedPrefix {
  /// One compaction switches to at most so many prefixes, unless the disk is nearly full.
  static constexpr uint64_t steps_max = 24;

  /// Its batches begin at the offset where the chunk before ends.
  struct Chunk {
    group::LogIndex index;
    uint64_t end = 0;
    int64_t latest_ms = -1;
    uint64_t bytes = 0;
    bool operator==(const Chunk&) const = default;
  };
  /// The tombstones before `end` were compacted for the first time at `since_ms` or earlier.
  struct Tombstones {
    uint64_t end = 0;
    int64_t since_ms = 0;
    bool operator==(const Tombstones&) const = default;
  };

  uint64_t start = 0;
  group::LogIndex first_needed;        // the partition needs no entry before this one
  std::vector<Chunk> chunks;           // by their offsets
  std::vector<Tombstones> tombstones;  // ascending in both
  /// The records from here on may replace some that earlier chunks still have.
  std::optional<uint64_t> unclean_from{};

  bool empty() const { return chunks.empty(); }
  uint64_t end() const { return empty() ? 0 : chunks.back().end; }
  /// Higher in each later prefix; 0 if it is empty.
  uint64_t generation() const;
  uint64_t clean_end() const { return unclean_from.value_or(end()); }
  /// The earliest entry among the chunks that end behind the offset; one behind all if there is none.
  group::LogIndex first_index(uint64_t offset) const;
  /// The offset must lie before end().
  const Chunk& chunk_of(uint64_t offset) const;
  uint64_t bytes() const { return bytes_before(group::LogIndex{UINT64_MAX}); }
  uint64_t bytes_before(group::LogIndex index) const;
  int64_t latest_ms() const;
  /// Where the first chunk begins that ends behind `from` and has a record at or after this time; end() if none does.
  uint64_t find_time(int64_t timestamp_ms, uint64_t from) const;
  /// Behind the first chunks that are older than `oldest_ms`, or without which `max_bytes` are left.
  uint64_t end_of_expired(int64_t oldest_ms, uint64_t max_bytes) const;

  /// Tombstones before this offset have stayed for `retention_ms`.
  uint64_t end_of_expired_tombstones(int64_t now_ms, int64_t retention_ms) const;
  /// Notes that tombstones before clean_end() were compacted now. The time is rounded up, so that the list stays short.
  void note_tombstones(int64_t now_ms, int64_t retention_ms);

  void encode(ByteWriter& out) const;
  /// Makes `in` fail if the bytes are malformed.
  static CompactedPrefix decode(ByteReader& in);
  bool operator==(const CompactedPrefix&) const = default;
};

}  // namespace asterism::log
