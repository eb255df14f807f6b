// Which nodes keep a job's map output. Pure.
#pragma once

#include <vector>

#include "engine/base/id.h"

namespace asterism::jobs {

struct Holder {
  NodeId node, machine;
};

/// Partition p goes to the holders p and p + 1, modulo their number. So those are on different machines, unless all of
/// `able` are on one. `able` must not be empty; `turn` varies the first holder.
std::vector<Holder> choose_holders(const std::vector<Holder>& able, uint64_t turn, size_t partitions);

}  // namespace asterism::jobs
