// One interface to all groups that own pieces: the namespace, and the groups of flat buckets. The highest byte of a
// piece's id is its owner's number, so pieces in the order of their ids are grouped by owner.
#pragma once

#include "services/files/cluster/names_client.h"

namespace asterism {

/// Owner 0 is the namespace's group.
inline constexpr uint32_t owner_of_piece(uint64_t piece) { return static_cast<uint32_t>(piece >> 56); }
inline constexpr uint64_t first_piece_of(uint32_t owner) { return uint64_t{owner} << 56; }

/// The owners from 1 on.
class FurtherOwners {
 public:
  virtual uint32_t owner_count() const = 0;
  /// Returns the owner's Raft group, or 0 if that does not exist yet.
  virtual ShardId group_of_owner(uint32_t owner) const = 0;
  /// Returns null unless this node leads the owner.
  virtual const PieceRecords* led_records(uint32_t owner) const = 0;
  /// Returns null unless this node has a replica of the owner.
  virtual const PieceRecords* local_records(uint32_t owner) const = 0;
  virtual Task<Result<files::proto::Answer>> take(uint32_t owner, files::proto::Step step) = 0;
  virtual Task<Result<files::proto::Answer>> ask(uint32_t owner, files::proto::Question question) = 0;

 protected:
  ~FurtherOwners() = default;
};

/// Calls about a piece also fail with unsupported if this program does not know the piece's owner. Used by one core.
class PieceOwners {
 public:
  using Step = files::proto::Step;
  using Question = files::proto::Question;
  using Answer = files::proto::Answer;

  /// Registers its RPC handler. Both arguments must outlive this object.
  PieceOwners(ServiceContext& context, NamesClient& names);
  /// Adds the owners from 1 on. Call it before the node starts. `further` must outlive every call.
  void add(FurtherOwners& further) { further_ = &further; }

  bool knows(uint32_t owner) const { return owner == 0 || (further_ != nullptr && owner <= further_->owner_count()); }
  /// Returns the owners whose groups exist, ascending.
  std::vector<uint32_t> existing() const;
  /// Returns a known owner's Raft group, or 0 if that does not exist yet.
  ShardId group_of(uint32_t owner) const;
  /// Whether most replicas of a known owner are up. Requests to an owner without a majority wait until they time out.
  bool has_majority(uint32_t owner) const;
  bool all_have_majority() const;
  /// Returns the nodes that lead any owner, according to the metadata.
  std::set<NodeId> leaders() const;

  // Any node may make these calls. Errors: unavailable, timeout.

  /// Proposes a command for PieceRecords::take. Each owner gets the part about its own pieces.
  Task<Status> take(Step step);
  Task<Result<files::proto::Piece>> locate(uint64_t piece);
  /// Returns up to `max` pieces of one owner, of which the node should have copies, ascending from `from` on. An empty
  /// answer means that no owner has further pieces.
  Task<Result<Answer>> ask_held(NodeId node, uint64_t from, uint32_t max, bool with_places);
  Task<Result<std::vector<uint64_t>>> held_by(NodeId node, uint64_t from, uint32_t max);
  /// Asks all owners for their lost pieces, and merges the answers.
  Task<Result<Answer>> ask_lost(Question::Lost lost);
  /// Sends a question for PieceRecords::answer to the owner's leader.
  Task<Result<Answer>> ask(uint32_t owner, Question question);
  /// Like ask(), but asks the replica on that node, which needs no majority. The answer may be stale.
  Task<Result<Answer>> ask_replica(NodeId node, uint32_t owner, Question question);

  // These calls read the PiecePlaces of the owners that this node leads. Unreadable records are left out.

  std::vector<uint32_t> led() const;
  /// Errors: not_leader, corrupt, io.
  Result<std::optional<PiecePlaces::Place>> led_place(uint64_t piece) const;
  /// See PieceRecords::locate. Errors: as led_place().
  Result<files::proto::Piece> led_located(uint64_t piece) const;
  bool is_led_and_released(uint64_t piece) const;
  /// See PiecePlaces::knows_coding.
  std::vector<uint32_t> led_that_know_coding() const;
  /// These three return up to `max` pieces of one owner, ascending from `from` on.
  std::vector<uint64_t> led_with_coding(bool wanted, uint8_t parity, uint64_t from, size_t max) const;
  std::vector<uint64_t> led_held_by(NodeId node, uint64_t from, size_t max) const;
  std::vector<uint64_t> led_pieces(uint64_t from, size_t max) const;
  std::vector<PiecePlaces::Lacking> led_lacking(PiecePlaces::Lacking from, size_t max) const;
  std::set<NodeId> led_holders() const;
  /// Returns up to `max` released pieces of each owner.
  std::vector<Names::Piece> led_released(size_t max) const;

 private:
  const PieceRecords* led_records(uint32_t owner) const;
  Task<Result<Answer>> take(uint32_t owner, Step step);
  Result<Bytes> answer_as_replica(BytesView request) const;

  ServiceContext& context_;
  NamesClient& names_;
  FurtherOwners* further_ = nullptr;
};

}  // namespace asterism
