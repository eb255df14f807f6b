// Pieces between nodes: writing one onto several, and reading it from whichever has a good copy.
#pragma once

#include <deque>
#include <set>
#include <span>

#include "engine/cluster/cluster_state.h"
#include "engine/cluster/liveness.h"
#include "engine/runtime/channel.h"
#include "front/clients/memory_share.h"
#include "services/files/cluster/piece_store.h"

namespace asterism {

namespace rpc_method {

// 300–399 are the file system's.
inline constexpr RpcMethod piece_write = 300;
inline constexpr RpcMethod piece_finish = 301;
inline constexpr RpcMethod piece_read = 302;
inline constexpr RpcMethod piece_drop = 303;   // one way: several
inline constexpr RpcMethod piece_copy = 304;   // the receiver gets a copy from one of the nodes that are named
inline constexpr RpcMethod piece_space = 305;  // bytes free and used
inline constexpr RpcMethod piece_digests = 306;
inline constexpr RpcMethod piece_claims = 307;  // the pieces that the receiver claims
inline constexpr RpcMethod names_full = 308;    // one byte: whether the receiver's disk is too full for steps of names
inline constexpr RpcMethod piece_spread = 309;  // one byte: Upkeep::Spread
inline constexpr RpcMethod writer_sync = 310;   // see ClusterFiles::reach_writer
inline constexpr RpcMethod piece_note = 311;    // one way: see OpenPieces
inline constexpr RpcMethod piece_rescue = 312;  // likewise, with an answer
inline constexpr RpcMethod flat_groups = 313;   // the GroupSet of flat buckets
inline constexpr RpcMethod flat_recall = 314;   // the receiver forgets the flat buckets that it has looked up
inline constexpr RpcMethod flat_id = 315;  // what an id of s3::FileView stands for; empty: the receiver does not know
inline constexpr RpcMethod piece_forward = 316;        // see PieceNetwork::write_both; in stretched clusters
inline constexpr RpcMethod piece_fragment = 317;       // files::proto::FragmentOrder
inline constexpr RpcMethod piece_scan = 318;           // see upkeep_scan.cc
inline constexpr RpcMethod secret_mark = 319;          // the mark of the receiver's secret (secret_marks.h)
inline constexpr RpcMethod stuck_notifications = 320;  // see s3::Notifier::find_stuck; likewise
inline constexpr RpcMethod piece_replica = 321;        // see PieceOwners::ask_replica

}  // namespace rpc_method

/// Used by one core.
class PieceNetwork {
 public:
  struct Parts {
    NodeId self;
    Executor& executor;
    Rpc& rpc;
    Liveness& liveness;
    const ClusterState& cluster;
    Disk& disk;
    uint64_t writers_bytes_max = 0;  // that all writers together keep until the copies have them
    Log log;
  };
  /// Called when a copy on this node is missing, or was set aside because it is damaged.
  using OnDamage = std::function<void(uint64_t piece)>;

  /// Pieces leave an eighth of the disk free, and no more than this, so that names can still be changed and removed.
  static constexpr uint64_t reserve_bytes_max = 512 << 20;

  /// Registers its RPC handlers. What the parts refer to must outlive it.
  PieceNetwork(Parts parts, OnDamage on_damage);

  PieceStore& store() { return store_; }
  Executor& executor() const { return parts_.executor; }
  Rpc& rpc() const { return parts_.rpc; }

  /// From the nearest node that is up. Errors: unavailable where none of the nodes has a good copy and answers.
  Task<Result<Bytes>> read(uint64_t piece, std::vector<NodeId> nodes, uint64_t offset, size_t size);
  /// From the copy on this node, which is set aside if it is damaged. Errors: those of PieceStore::read.
  Task<Result<Bytes>> read_own(uint64_t piece, uint64_t offset, size_t size);
  /// The next bytes of a node's copy. Errors: those of the call and of PieceStore::write.
  Task<Status> write(NodeId node, uint64_t piece, uint64_t offset, Buffers bytes);
  /// Likewise, and the node forwards the bytes to `neighbour`. Says whether that has them too; if not, it may have.
  Task<Result<bool>> write_both(NodeId node, NodeId neighbour, uint64_t piece, uint64_t offset, Buffers bytes);
  /// Errors: those of the node.
  Task<Status> copy(uint64_t piece, std::vector<NodeId> from, NodeId to);
  /// Gives `size` bytes from `offset` on; fewer only at the end.
  using Source = std::function<Task<Result<Bytes>>(uint64_t offset, size_t size)>;
  /// Stores a finished piece on this node, unless it has it. Errors: those of the source and of PieceStore.
  Task<Status> fetch(uint64_t piece, Source source);
  void drop(NodeId node, std::span<const uint64_t> pieces);
  struct Space {
    uint64_t used_bytes = 0, free_bytes = 0;
    bool counted = false;  // since the node started, what it had before
  };
  Task<Result<Space>> space(NodeId node);
  /// The pieces that a node claims (PieceClaim). Errors: those of the call.
  Task<Result<std::set<uint64_t>>> claims(NodeId node);

  /// What all pieces on this node take. Until then only those are counted that it got since it started.
  void set_used_bytes(uint64_t bytes) {
    used_bytes_ = bytes;
    counted_ = true;
  }

 private:
  friend class PieceClaim;
  friend class PieceWriter;
  void handle();
  Task<Result<Bytes>> take_write(Buffer request);
  Task<Result<Bytes>> take_and_forward(Buffer request);
  Task<Status> write_own(uint64_t piece, uint64_t offset, Buffers bytes);
  /// Before so many bytes of the piece are written. Errors: no_space, and the piece is abandoned.
  Task<Status> take_room(uint64_t piece, size_t bytes);

  Parts parts_;
  OnDamage on_damage_;
  PieceStore store_;
  MemoryShare writers_memory_{parts_.writers_bytes_max};
  uint64_t used_bytes_ = 0;
  bool counted_ = false;
  uint64_t room_bytes_ = 0;  // may be written before the disk is asked again
  uint64_t disk_bytes_ = 0;  // the most that pieces had and could have had
  bool full_ = false;
  std::multiset<uint64_t> claimed_;
  std::set<uint64_t> fetching_;  // late messages of their writers are rejected
};

/// Protects copies that the names do not know yet, or that no file has any more: while it lives, no node removes them.
/// The code that makes copies holds it until the names have answered, a reader while it lives. Used by one core.
class PieceClaim {
 public:
  /// No piece has this id. Its claim keeps the pieces of all removed files.
  static constexpr uint64_t every_piece = 0;

  /// The network must outlive it.
  PieceClaim(PieceNetwork& network, uint64_t piece)
      : claimed_(network.claimed_), place_(network.claimed_.insert(piece)) {}
  PieceClaim(const PieceClaim&) = delete;
  ~PieceClaim() { claimed_.erase(place_); }

 private:
  std::multiset<uint64_t>& claimed_;
  const std::multiset<uint64_t>::iterator place_;
};

/// Writes one piece onto several nodes at once. It goes on while `needed` of them follow. The piece is claimed while
/// the writer lives. In a stretched cluster one node of the far side forwards the bytes to the other. Used by one core.
class PieceWriter {
 public:
  /// write() waits while the slowest node lacks more than the first; or than the second, if the memory of all writers
  /// is used up.
  static constexpr size_t under_way_max = 8 << 20, under_way_min = 256 << 10;

  PieceWriter(PieceNetwork& network, uint64_t piece, std::vector<NodeId> nodes, size_t needed);

  uint64_t piece() const { return piece_; }
  uint64_t bytes() const { return bytes_; }
  /// On how many nodes it was begun.
  size_t copies() const { return copies_.size(); }
  std::vector<NodeId> nodes() const;
  /// Those that were to have a copy and do not follow any more.
  std::vector<NodeId> lost() const;

  /// Errors: unavailable where too few nodes follow, no_space where a full disk is the cause.
  Task<Status> write(Buffer bytes);
  /// Completes when `needed` nodes have what was written before the call, in memory at least.
  Task<Status> flush();
  /// Completes when the piece is on the disks of `needed` nodes, and of the others but for stragglers; returns them.
  /// Errors: as above.
  Task<Result<std::vector<NodeId>>> finish();
  /// Has all nodes remove what they have of a piece that the names will never know. Only destruction may follow.
  void give_up();

 private:
  struct Copy {
    NodeId node;
    uint64_t next = 0;   // chunk to be sent
    uint64_t bytes = 0;  // that it has
    bool failed = false, finished = false;
    bool full = false;        // it failed for lack of space
    Copy* carried = nullptr;  // is in step with this one, whose node forwards to it
  };
  Task<void> send(Copy& copy);
  Task<Status> send_chunks(Copy& copy);
  void stop_carrying(Copy& copy);
  Buffers next_chunks(Copy& copy) const;
  Task<void> wait_for_finished(size_t count);
  Task<void> wait_for_work(const Copy& copy);
  void forget_sent();
  size_t following() const;
  Status check() const;

  PieceNetwork& network_;
  const uint64_t piece_;
  const PieceClaim claim_{network_, piece_};
  const size_t needed_;
  std::vector<Copy> copies_;
  std::deque<Buffer> chunks_;                               // that some node lacks
  uint64_t first_chunk_ = 0;                                // the number of the first of them
  MemoryShare::Hold under_way_{&network_.writers_memory_};  // the chunks' bytes
  uint64_t bytes_ = 0;
  bool ending_ = false;
  bool was_flushed_ = false;
  WaitQueue work_, progress_;
  TaskGroup tasks_;
};

}  // namespace asterism
