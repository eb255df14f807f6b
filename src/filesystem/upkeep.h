// Background work: repairs, balancing, removal.
#pragma once

#include "filesystem/names_client.h"
#include "filesystem/piece_network.h"
#include "filesystem/trash_emptier.h"

namespace asterism {

/// The node that leads the names sees to all pieces, each node to its own disk. Used by one core.
class Upkeep {
 public:
  /// A node that is down is waited for so long before its copies are made elsewhere.
  static constexpr Duration absence_max = std::chrono::minutes(5);
  /// Copies are made one after the other, at this rate on average.
  static constexpr uint64_t copy_bytes_per_s = 50'000'000;
  /// Pieces that no file has can still be read for so long at least, and while a reader claims them.
  static constexpr Duration kept_for_readers = 60s;
  /// Each node compares its disk with what it should have.
  static constexpr Duration inventory_every = std::chrono::hours(1);
  /// Each node reads its copies in turn, once a day at most and at this rate, and has damaged ones made again.
  static constexpr Duration scrub_every = std::chrono::hours(24);
  static constexpr uint64_t scrub_bytes_per_s = 5'000'000;
  /// Copies move from the fullest node to the emptiest while the shares of their disks that pieces fill differ by more.
  static constexpr double imbalance_max = 0.1;

  /// All must outlive it.
  Upkeep(ServiceContext& context, NamesClient& names, PieceNetwork& pieces);

  /// Whether no file has a copy on this node: those of a node that leaves the cluster are made elsewhere.
  Task<bool> is_cleared();

 private:
  using Step = files::proto::Step;

  Task<void> lead();
  Task<void> tidy();
  Task<void> forget_released();
  Task<void> give_up_absent();
  Task<void> clear_leaving();
  Task<bool> clear(uint64_t piece, NodeId leaving);
  Task<bool> copy_lacking();
  Task<Status> add_copy(uint64_t piece);
  Task<Status> copy(uint64_t piece, const PiecePlaces::Place& place, NodeId target);
  NodeId choose_target(const std::vector<NodeId>& holders);

  struct Move {
    NodeId from, to;
    uint64_t bytes = 0;
  };
  Task<void> balance();
  /// None while the nodes are balanced, or one does not answer.
  Task<std::optional<Move>> next_move();
  /// Returns the pieces that `move.from` has no more in the names, and still on its disk.
  Task<std::vector<uint64_t>> carry_out(Move move);

  Task<void> scrub();
  Task<void> scrub(uint64_t piece);
  Task<void> see_to_disk();
  Task<Status> take_inventory();
  Task<bool> leave_claimed(std::vector<uint64_t>& strays);
  /// Pieces that are here, and should not be as far as the names knew. No node claims them.
  Task<void> settle(std::vector<uint64_t> strays);

  ServiceContext& context_;
  NamesClient& names_;
  PieceNetwork& pieces_;
  TrashEmptier trash_{context_, names_};
  std::map<NodeId, Instant> absent_since_;
  PiecePlaces::Lacking next_lacking_;   // those before it could not be copied lately
  std::vector<Names::Piece> released_;  // that were so at `released_at_`
  Instant released_at_;
  TaskGroup tasks_;
};

}  // namespace asterism
