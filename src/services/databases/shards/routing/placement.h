// Spreads the primaries of a database's shards over the nodes. Pure.
#pragma once

#include <cstdint>
#include <vector>

namespace asterism::databases::shards {

/// Returns a node for each shard, so that the busiest node has as few primaries as possible. `candidates`: for each
/// shard, the nodes that run one of its servers, the current primary first.
std::vector<uint32_t> choose_primaries(const std::vector<std::vector<uint32_t>>& candidates);

}  // namespace asterism::databases::shards
