// Background work: repairs, spreading, balancing, coding, removal.
#pragma once

#include "services/files/cluster/cluster_files.h"
#include "services/files/upkeep/owner_replicas.h"
#include "services/files/upkeep/trash_emptier.h"

namespace asterism {

/// The leader of each owner (piece_owners.h) maintains its pieces, and each node its own disk. Used by one core.
class Upkeep {
 public:
  /// How long a node may be down before its copies are recreated elsewhere.
  static constexpr Duration absence_max = std::chrono::minutes(5);
  /// The average rate at which a leader sends copies to one node, one at a time. All nodes receive in parallel.
  static constexpr uint64_t copy_bytes_per_s = 50'000'000;
  /// Pieces that no file has stay readable for at least this long, and while a reader claims them.
  static constexpr Duration kept_for_readers = 60s;
  /// How often each node compares its disk with the pieces that it should have.
  static constexpr Duration inventory_every = std::chrono::hours(1);
  /// Each node reads its copies in turn, at most once a day and at this rate, and has damaged copies recreated.
  static constexpr Duration scrub_every = std::chrono::hours(24);
  static constexpr uint64_t scrub_bytes_per_s = 5'000'000;
  /// For scan_all(), each node reads for at most this long.
  static constexpr Duration scan_time_max = 20s;
  /// Copies move from the fullest node to the emptiest while the disk shares that pieces fill differ by more than this.
  static constexpr double imbalance_max = 0.1;

  /// `files` must outlive this object.
  explicit Upkeep(ClusterFiles& files);

  /// Whether no file has a copy on this node. The copies of a node that leaves the cluster are recreated elsewhere.
  Task<bool> is_cleared();

  /// Completes once this node, since its start, has compared its disk with the namespace and reported missing copies.
  /// The comparison continues if the caller gives up. Errors: unavailable, timeout, io.
  Task<Status> check_disk();
  /// Whether a comparison of the disk has found copies missing, which may not all be recreated yet.
  bool awaits_copies() const { return awaits_copies_; }
  /// Notes that no piece lacks a copy any more.
  void note_complete() { awaits_copies_ = false; }

  /// Makes all nodes look for missing copies and read the others, each from where it stopped the last time. Missing and
  /// damaged copies are recreated. Returns descriptions of the damage.
  Task<std::vector<std::string>> scan_all(Instant deadline);

  /// How far copies are spread over datacenters and racks, since the latest node came up or joined.
  enum class Spread : uint8_t { done = 0, under_way = 1, failed = 2 };
  /// Returns the worst state that a leader of pieces reports. Silence counts as done, unless a side is being filled.
  Task<Spread> ask_spread();

  void report(MetricsPage& page) const { trash_.report(page); }

 private:
  using Step = files::proto::Step;

  Task<void> lead();
  Task<void> tidy();
  Task<void> forget_released();
  Task<void> give_up_absent();
  Task<void> give_up_copies(NodeId node, std::function<Task<bool>(uint64_t)> replace, bool only_while_down);
  /// Calls `work` for each piece, with enough calls in parallel to keep all nodes busy.
  Task<void> side_by_side(std::vector<uint64_t> pieces, std::function<Task<void>(uint64_t)> work);
  size_t pieces_in_round() const;
  Task<bool> clear(uint64_t piece);
  Task<bool> copy_lacking();
  Task<Status> add_copy(uint64_t piece);
  Task<Status> copy(uint64_t piece, const PiecePlaces::Place& place, NodeId target);
  /// Runs `work`, which brings so many bytes to the target, in that node's turn and at its rate.
  Task<Status> in_turn_of(NodeId target, uint64_t bytes, std::function<Task<Status>()> work);
  NodeId choose_target(std::vector<NodeId> holders);
  std::vector<NodeId> possible_targets() const;
  NodeRank by_chance();

  /// By node, the pieces that are still on its disk although their owners no longer list the node.
  using Moved = std::map<NodeId, std::vector<uint64_t>>;
  struct Filled {
    NodeId node;
    double used_bytes = 0, all_bytes = 0;
    double share() const { return used_bytes / all_bytes; }
  };
  Task<void> balance();
  Spread spread_state() const;
  Bytes describe_spread() const;
  bool spread_is_due() const;
  Task<void> spread();
  Task<bool> spread(uint64_t piece, const std::vector<NodeId>& targets, Moved& moved);
  Task<void> even_out(Moved& moved);
  Task<void> even_out(Filled fullest, Filled emptiest, Moved& moved);
  Task<bool> move_copy(uint64_t piece, const PiecePlaces::Place& place, CopyMove move, Moved& moved);
  Task<void> drop_later(Moved moved);

  // upkeep_coding.cc
  /// Pieces whose wish for coding is `wanted`, and that have this parity, get the layout `to`.
  struct Recoding {
    bool wanted = false;
    uint8_t parity = 0;
    CodingLayout to{};
    bool operator==(const Recoding&) const = default;
  };
  /// Returns the layout for coded pieces, or that of plain copies if coding is refused.
  CodingLayout planned_layout() const;
  Task<void> tend_coding();
  /// Returns the recodings that have pieces, and can be done with the nodes that are up.
  std::vector<Recoding> due_recodings() const;
  bool is_due(const Recoding& recoding) const;
  Task<void> recode_all();
  Task<Status> recode(uint64_t piece, CodingLayout to);
  Result<files::proto::Piece> plan_fragments(const files::proto::Piece& source, CodingLayout to);
  Task<Status> make_fragments(const files::proto::Piece& source, files::proto::Piece& planned);
  void drop_all_of(const files::proto::Piece& located);
  /// The nodes that no further copy of the piece may share a machine with: its own, and those of its siblings.
  std::vector<NodeId> holders_around(const PiecePlaces::Place& place) const;
  Task<Status> copy_fragment(uint64_t fragment, uint64_t whole, NodeId target);
  Task<Status> rebuild_missing(const PiecePlaces::Place& whole);
  Task<void> replace_fragments_of(NodeId absent);
  Task<bool> spread_fragments(uint64_t piece, const std::vector<NodeId>& targets, Moved& moved);

  // upkeep_scan.cc
  Task<void> scrub();
  /// Reads this node's copy, and returns false if it is damaged. `bytes_per_s`: 0 for no limit.
  Task<bool> read_through(uint64_t piece, uint64_t bytes_per_s);
  Task<Result<Bytes>> serve_scan(Instant deadline);

  Task<void> see_to_disk();
  Task<void> check_disk_now();
  /// Reports the copies that are missing here to their owners, and returns the pieces that should not be here.
  Task<Result<std::vector<uint64_t>>> compare_disk();
  Task<Status> take_inventory();
  Task<bool> leave_claimed(std::vector<uint64_t>& strays);
  /// Removes unclaimed pieces that their owners did not list on this node, or records those that are still wanted.
  Task<void> settle(std::vector<uint64_t> strays);

  ClusterFiles& files_;
  ServiceContext& context_ = files_.context();
  NamesClient& names_ = files_.names();
  PieceOwners& owners_ = files_.piece_owners();
  PieceNetwork& pieces_ = files_.pieces();
  OwnerReplicas owner_replicas_{context_.member, owners_};
  TrashEmptier trash_{context_, names_};
  /// A node that gets copies.
  struct Receiver {
    Semaphore turn{1};
    uint32_t pieces = 0;  // the pieces that the node is receiving, or is to receive next
  };
  std::vector<uint32_t> led_;  // the owners that this node led at the last look
  std::map<NodeId, Receiver> receivers_;
  std::map<NodeId, Instant> absent_since_;
  PiecePlaces::Lacking next_lacking_;   // the pieces before this one could not be copied lately
  std::vector<Names::Piece> released_;  // the pieces that were released at `released_at_`
  Instant released_at_;
  bool is_recoding_ = false;
  /// Pieces of which a fragment is being copied. Two at once could choose the same machine.
  std::set<uint64_t> changing_wholes_;
  std::set<NodeId> being_replaced_;  // absent nodes whose fragments are rebuilt elsewhere
  bool moving_ = false;              // copies are being spread or evened out, never both at once
  /// The nodes that have been up since spread() last began, and when that was.
  std::vector<NodeId> spread_among_;
  Instant spread_at_;
  Spread spread_ = Spread::done;
  uint64_t spread_phase_ = 0;  // Stretch::since at the latest look
  /// One comparison at a time: a late report of a missing copy would undo the new copy.
  Semaphore comparing_{1};
  uint64_t next_scanned_ = 0;  // the piece with which serve_scan() goes on
  Status disk_checked_ = fail(ErrorCode::unavailable, "the disk was not compared with the names yet");
  bool is_checking_disk_ = false, awaits_copies_ = false;
  WaitQueue disk_check_ended_;
  TaskGroup tasks_;
};

}  // namespace asterism
