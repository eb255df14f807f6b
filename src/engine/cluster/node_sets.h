// Lists of nodes, taken as sets.
#pragma once

#include <algorithm>
#include <vector>

#include "engine/base/id.h"

namespace asterism {

inline bool contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

inline std::vector<NodeId> without(std::vector<NodeId> nodes, const std::vector<NodeId>& others) {
  std::erase_if(nodes, [&](NodeId node) { return contains(others, node); });
  return nodes;
}

inline bool same_set(std::vector<NodeId> a, std::vector<NodeId> b) {
  std::ranges::sort(a);
  std::ranges::sort(b);
  return a == b;
}

}  // namespace asterism
