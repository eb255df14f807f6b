#include "engine/cluster/spread.h"

#include <algorithm>
#include <set>

namespace asterism {

Distance distance(NodeId from, NodeId to, const NodePlaces& places) {
  if (from == to) return Distance::same_node;
  const auto here = places.find(from), there = places.find(to);
  if (here == places.end() || there == places.end()) return Distance::elsewhere;
  if (here->second.datacenter != there->second.datacenter) return Distance::elsewhere;
  return here->second.rack == there->second.rack ? Distance::same_rack : Distance::same_datacenter;
}

void sort_nearest_first(std::vector<NodeId>& nodes, NodeId from, const NodePlaces& places) {
  // An insertion sort: it is stable, and allocates nothing for the few replicas of a read.
  const auto distance_to = [&](NodeId node) { return distance(from, node, places); };
  for (auto next = nodes.begin(); next != nodes.end(); ++next)
    std::rotate(std::ranges::upper_bound(nodes.begin(), next, distance_to(*next), {}, distance_to), next, next + 1);
}

Crowding crowding(NodeId node, std::span<const NodeId> copies, const NodePlaces& places, NodeId without) {
  Crowding found;
  for (const NodeId other : copies) {
    if (other == node || other == without) continue;
    const Distance apart = distance(node, other, places);
    found.in_datacenter += apart <= Distance::same_datacenter;
    found.in_rack += apart == Distance::same_rack;
  }
  return found;
}

bool has_several_places(const NodePlaces& places) {
  return std::ranges::any_of(places,
                             [&](const auto& entry) { return !entry.second.shares_rack(places.begin()->second); });
}

size_t count_machines(const NodePlaces& places) {
  std::set<NodeId> machines;
  for (const auto& [node, place] : places) machines.insert(machine_of(node, place));
  return machines.size();
}

bool machine_has_copy(NodeId node, std::span<const NodeId> copies, const NodePlaces& places, NodeId without) {
  const auto machine = [&](NodeId of) {
    const auto place = places.find(of);
    return place == places.end() ? of : machine_of(of, place->second);
  };
  const NodeId own = machine(node);
  return std::ranges::any_of(copies, [&](NodeId other) { return other != without && machine(other) == own; });
}

static NodeId least_crowded_without(NodeId without, std::span<const NodeId> candidates, std::span<const NodeId> copies,
                                    const NodePlaces& places, const NodeRank& rank) {
  NodeId best;
  std::pair<Crowding, uint64_t> best_cost;
  for (const NodeId node : candidates) {
    if (node == without || machine_has_copy(node, copies, places, without)) continue;
    const std::pair cost{crowding(node, copies, places, without), rank(node)};
    if (best && cost >= best_cost) continue;
    best = node;
    best_cost = cost;
  }
  return best;
}

NodeId least_crowded(std::span<const NodeId> candidates, std::span<const NodeId> copies, const NodePlaces& places,
                     const NodeRank& rank) {
  return least_crowded_without({}, candidates, copies, places, rank);
}

bool keeps_spread(CopyMove move, std::span<const NodeId> copies, const NodePlaces& places) {
  if (machine_has_copy(move.to, copies, places, move.from)) return false;
  return crowding(move.to, copies, places, move.from) <= crowding(move.from, copies, places);
}

std::optional<CopyMove> better_spread(std::span<const NodeId> candidates, std::span<const NodeId> copies,
                                      const NodePlaces& places, const NodeRank& rank) {
  std::optional<CopyMove> best;
  std::pair<Crowding, uint64_t> best_gain;
  for (const NodeId from : copies) {
    const Crowding now = crowding(from, copies, places);
    if (now == Crowding{}) continue;  // no place is better
    const NodeId to = least_crowded_without(from, candidates, copies, places, rank);
    if (!to || crowding(to, copies, places, from) >= now) continue;
    const std::pair gain{now, rank(from)};
    if (best && gain <= best_gain) continue;
    best = CopyMove{.from = from, .to = to};
    best_gain = gain;
  }
  return best;
}

}  // namespace asterism
