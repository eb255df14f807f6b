// Which shard has a key. Pure.
#pragma once

#include <string>
#include <vector>

#include "services/databases/shards/routing/key_hash.h"

namespace asterism::databases::shards {

/// For each hash, exactly one shard has hash % modulus == remainder.
struct ShardMap {
  struct Shard {
    std::string instance{};
    uint64_t modulus = 1, remainder = 0;
  };
  /// The shards by position. A split appends one.
  std::vector<Shard> shards{};

  size_t size() const { return shards.size(); }
  /// A key that has no hash goes to the first shard, whose server says what is wrong with it.
  size_t shard_of(std::optional<KeyHash> hash) const {
    for (size_t shard = 1; hash && shard < shards.size(); ++shard)
      if (*hash % shards[shard].modulus == shards[shard].remainder) return shard;
    return 0;
  }
};

}  // namespace asterism::databases::shards
