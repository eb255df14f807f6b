// Finds the cycles of lock waits that no single server sees. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

namespace asterism::databases::shards {

struct Process {
  uint32_t shard = 0, id = 0;
  auto operator<=>(const Process&) const = default;
};

struct LockWait {
  Process waiter, holder;
};

/// Returns the ids of the transactions to cancel: each is the highest id in a cycle, so all nodes choose alike.
/// `transactions` maps a process to the id of its transaction, if that spans shards.
std::set<uint64_t> find_victims(const std::vector<LockWait>& waits, const std::map<Process, uint64_t>& transactions);

}  // namespace asterism::databases::shards
