// The links of a directory's blocks, plain or sharded (HAMT). Pure.
#pragma once

#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content {

/// The multicodec number of murmur3-x64-64.
inline constexpr uint64_t hamt_hash_type = 0x22;
/// The first half of the standard MurmurHash3 x64/128. Shards use its bits from the highest on.
uint64_t hamt_hash(std::string_view name);

constexpr bool is_hamt_fanout(uint64_t fanout) { return std::has_single_bit(fanout) && fanout >= 8 && fanout <= 1024; }
/// What the name of a shard's link begins with.
std::string bucket_label(uint64_t bucket, uint64_t fanout);

/// The hashes that belong below a shard: those whose first `bits` bits are `prefix`.
struct ShardPlace {
  uint64_t prefix = 0;
  uint32_t bits = 0;  // 0: the directory's root

  bool contains(uint64_t hash) const { return bits == 0 || hash >> (64 - bits) == prefix; }
  /// The hashes have too few bits for a shard of this fanout here.
  bool is_too_deep_for(uint64_t fanout) const { return bits + std::countr_zero(fanout) > 64; }
  ShardPlace below(uint64_t bucket, uint64_t fanout) const;

  auto operator<=>(const ShardPlace&) const = default;
};

/// An entry, or a further shard of the same directory.
struct DirectoryLink : UnixfsEntry {
  ShardPlace place{};  // of a shard
  uint32_t depth = 0;  // for the caller's use

  bool is_shard() const { return place.bits > 0; }
};

/// In the block's order. A shard must hold only entries that belong at its place, and only the root may be empty.
/// Therefore no shard occurs twice in a directory, and listing takes time in proportion to the entries.
/// Errors: corrupt.
Result<std::vector<DirectoryLink>> directory_links(UnixfsNode node, ShardPlace place = {});

}  // namespace asterism::content
