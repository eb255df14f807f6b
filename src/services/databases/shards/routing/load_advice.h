// Adds up the load of a database's shards, and says what would help. Pure.
#pragma once

#include "services/databases/state/directory.h"

namespace asterism::databases::shards {

struct ShardLoad {
  std::string instance{};
  uint64_t bytes = 0;
  double statements_per_s = 0;
  std::string hot_key{};  // UTF-8
  double hot_share = 0;   // the hot key's share of the statements; 0: no key stands out
};

/// Adds the loads that the nodes have reported to `shards`, which must have the instances' names.
void add_up_loads(const std::vector<proto::ShardLoads>& of_nodes, std::vector<ShardLoad>& shards);
/// Returns the index of the shard with the most statements, or of the largest if all are idle. There must be a shard.
size_t busiest_of(const std::vector<ShardLoad>& shards);
/// Returns advice for the operator, or "" while the shards are balanced. The advice names no key.
std::string advice_for(std::string_view database, const std::vector<ShardLoad>& shards);

}  // namespace asterism::databases::shards
