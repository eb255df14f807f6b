// How copies are spread over datacenters and racks, and which of them is nearest. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "engine/cluster/ring.h"

namespace asterism {

/// A node that is not among them shares a place with no other.
using NodePlaces = std::map<NodeId, NodePlace>;

/// How many other copies are lost with a node's datacenter, and with its rack. Less is better.
struct Crowding {
  size_t in_datacenter = 0, in_rack = 0;
  auto operator<=>(const Crowding&) const = default;
};

/// The node's own copy, and that of `without`, do not count.
Crowding crowding(NodeId node, std::span<const NodeId> copies, const NodePlaces& places, NodeId without = {});

/// False where all nodes are in one rack, so that one choice is as good as another.
bool has_several_places(const NodePlaces& places);

/// Says which of equally crowded nodes is taken: the one with the lowest number, and then the first.
using NodeRank = std::function<uint64_t(NodeId)>;

size_t count_machines(const NodePlaces& places);
/// Whether the node's machine has one of the copies. That of `without` does not count.
bool machine_has_copy(NodeId node, std::span<const NodeId> copies, const NodePlaces& places, NodeId without = {});

/// The candidate that gets one more copy; 0 where all their machines have one.
NodeId least_crowded(std::span<const NodeId> candidates, std::span<const NodeId> copies, const NodePlaces& places,
                     const NodeRank& rank);

struct CopyMove {
  NodeId from, to;
};

/// Whether the copies are on distinct machines after the move, and spread at least as well.
bool keeps_spread(CopyMove move, std::span<const NodeId> copies, const NodePlaces& places);

/// A move of one copy to a candidate that spreads the copies better. Repeated, it ends.
std::optional<CopyMove> better_spread(std::span<const NodeId> candidates, std::span<const NodeId> copies,
                                      const NodePlaces& places, const NodeRank& rank);

enum class Distance : uint8_t { same_node, same_rack, same_datacenter, elsewhere };

Distance distance(NodeId from, NodeId to, const NodePlaces& places);

/// Equally near nodes keep their order.
void sort_nearest_first(std::vector<NodeId>& nodes, NodeId from, const NodePlaces& places);

}  // namespace asterism
