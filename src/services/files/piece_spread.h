// How many copies or fragments a piece gets, and on which nodes, in a cluster that may be stretched. Pure.
#pragma once

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/spread.h"
#include "services/files/erasure_code.h"

namespace asterism {

/// As with a group's replicas, either side keeps a piece through the loss of the other side and of one disk.
inline constexpr size_t stretched_piece_copies = 2 * Stretch::side_machines_min;

struct PieceSpread {
  size_t wanted = 0;
  size_t needed = 0;       // the copies needed for a write to succeed
  size_t on_side_max = 0;  // copies on one side; fewer than `needed` if a write must reach both sides
};

/// `copies`: the file's number of copies; 0 for the usual number.
PieceSpread plan_piece_spread(const ClusterState& cluster, uint8_t copies);

/// Returns the side that must have a copy now and has none of `copies`, or else an empty string.
std::string side_without_copy(const ClusterState& cluster, const std::vector<NodeId>& copies);

inline constexpr CodingLayout wide_coding{.data = 4, .parity = 2}, narrow_coding{.data = 2, .parity = 1};

/// Chooses a candidate for each fragment, on distinct machines. Errors: unsupported if the candidates are too few, or
/// if the fragments would survive the loss of fewer datacenters than the usual copies on `members` do, or would be lost
/// with one of several racks.
Result<std::vector<NodeId>> choose_fragment_nodes(CodingLayout layout, std::span<const NodeId> candidates,
                                                  const NodePlaces& members, const NodeRank& rank);
/// Checks that the members can hold the layout's fragments. Errors: as choose_fragment_nodes().
Status check_layout(CodingLayout layout, const NodePlaces& members);
/// Returns the layout 4 + 2 if the members allow it, else 2 + 1. Errors: unsupported, with the reason.
Result<CodingLayout> plan_coding(const NodePlaces& members, const Stretch& stretch);

}  // namespace asterism
