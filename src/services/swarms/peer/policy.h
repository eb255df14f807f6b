// Which piece to fetch next, and which peers to serve. Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/ports/random.h"

namespace asterism::swarms {

/// Rarest piece first.
class Picker {
 public:
  /// The rarest of so many pieces that a peer offers is taken, so that a choice costs the same in any torrent.
  static constexpr size_t compared_max = 256;

  explicit Picker(uint32_t pieces) : holders_(pieces), places_(pieces, not_waiting) {}
  void add_holder(uint32_t piece) { ++holders_[piece]; }
  void remove_holder(uint32_t piece) { --holders_[piece]; }
  /// The piece is to be fetched, or to be fetched again.
  void put(uint32_t piece, Random& random);
  /// Removes the piece that it returns. `offered`: by piece.
  std::optional<uint32_t> take(const std::vector<bool>& offered, Random& random);
  /// Removes that piece. False if it was not waiting.
  bool take(uint32_t piece);
  bool has_waiting() const { return !waiting_.empty(); }

 private:
  static constexpr uint32_t not_waiting = UINT32_MAX;

  std::vector<uint16_t> holders_;
  std::vector<uint32_t> places_;   // by piece: its index in waiting_
  std::vector<uint32_t> waiting_;  // in random order
};

/// A peer that is interested.
struct Applicant {
  uint64_t gave = 0;      // bytes, in the last round
  int64_t served_at = 0;  // when it was last unchoked
};

inline constexpr size_t upload_slots = 8;

/// Tit for tat: the indexes of those that gave most, and in at least one slot of those that have waited longest.
std::vector<size_t> choose_unchoked(const std::vector<Applicant>& applicants);

}  // namespace asterism::swarms
