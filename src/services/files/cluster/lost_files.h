// Finds the files that have pieces of which no copy is left.
#pragma once

#include "services/files/cluster/cluster_files.h"

namespace asterism {

inline constexpr uint32_t lost_pieces_max = 1000;

struct LostPieces {
  std::set<uint64_t> pieces;      // pieces without a copy; up to lost_pieces_max
  uint64_t missing_copies = 0;    // see PiecePlaces::count_missing
  bool has_coded_pieces = false;  // whether any piece is coded, lost or not
  std::set<uint32_t> parities;    // of the coded pieces
};
/// Returns the lost pieces, as far as their owners know. Errors: unavailable, timeout.
Task<Result<LostPieces>> find_lost_pieces(ClusterFiles& files);
/// Errors: invalid_argument while any piece is coded; unavailable, timeout.
Task<Status> check_nothing_is_coded(ClusterFiles& files);
/// The paths of the files that have these pieces. Walks the directories until all are found or the deadline has passed.
Task<std::vector<std::string>> find_files_of(ClusterFiles& files, std::set<uint64_t> pieces, Instant deadline);

}  // namespace asterism
