#include "services/jobs/records/holders.h"

#include <algorithm>
#include <map>

#include "engine/base/assert.h"

namespace asterism::jobs {

std::vector<Holder> choose_holders(const std::vector<Holder>& able, uint64_t turn, size_t partitions) {
  ASSERT(!able.empty());
  // One node of each machine, then a second one of each, and so on.
  std::map<NodeId, size_t> cores;
  std::multimap<size_t, Holder> by_core;
  for (const Holder& each : able) by_core.emplace(cores[each.machine]++, each);
  std::vector<Holder> holders;
  for (const auto& [core, each] : by_core) holders.push_back(each);
  std::ranges::rotate(holders, holders.begin() + static_cast<ptrdiff_t>(turn % holders.size()));
  if (cores.size() > 1) {
    holders.erase(std::ranges::unique(holders, {}, &Holder::machine).begin(), holders.end());
    if (holders.back().machine == holders.front().machine) holders.pop_back();
  }
  holders.resize(std::min(holders.size(), partitions + 1));
  return holders;
}

}  // namespace asterism::jobs
