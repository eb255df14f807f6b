// The writer of a file: little is kept in memory until it closes, more goes into pieces.
//
// The names know finished pieces only. So sync() stores the newest bytes of the open piece a second time: in the file's
// entry, or in a short piece. The open piece replaces these when it ends, so frequent syncs leave no extra extents.
#pragma once

#include "services/files/cluster/cluster_files.h"

namespace asterism {

/// Made with std::make_shared. The file system must outlive it.
class ClusterWriter final : public FileWriter, public std::enable_shared_from_this<ClusterWriter> {
 public:
  /// With more bytes than this to store, sync() ends the open piece instead.
  static constexpr size_t tail_bytes_max = 4 << 20;

  /// `small`: the file's last bytes, as far as they lie in its entry.
  ClusterWriter(ClusterFiles& files, std::string path, uint64_t writer, Names::Entry entry, Bytes small,
                FileUser::Fence fence = {});
  ~ClusterWriter() override;

  const Names::Entry& entry() const override { return entry_; }
  uint64_t bytes() const override { return bytes_; }
  Task<Status> write(Buffer bytes) override;
  Task<Status> flush() override;
  Task<Status> sync() override;
  Task<Status> close() override;
  bool is_broken() const override;
  void leave_lease() override { closed_ = true; }

  uint64_t writer() const { return writer_; }
  /// Syncs if flushed bytes are unknown to the names. It may overlap with any other call.
  Task<Status> sync_flushed();
  /// The same, and further bytes are refused.
  Task<Status> revoke();

 private:
  /// Awaits `change`. If that fails or is cancelled, bytes may be missing, and all later calls fail.
  Task<Status> finish_or_fail(Task<Status> change);
  /// The caller has the turn.
  Task<Status> sync_in_turn();
  Task<Status> write_pieces(Buffer bytes);
  /// Whether the open piece lacks a copy and more nodes are up than at the last call.
  bool has_room_for_more_copies();
  /// Moves what is in memory into a piece.
  Task<Status> spill();
  Task<Status> end_piece(bool close);
  Task<Status> commit_all(bool close);
  Task<Status> commit_tail();
  Task<Status> commit_piece(PieceWriter& piece, uint64_t offset, bool close);
  /// The content of `write` replaces the file's from `offset` on.
  Task<Status> commit(files::proto::Step::Write write, uint64_t offset);

  ClusterFiles& files_;
  const std::string path_;
  const uint64_t writer_;
  const Names::Entry entry_;
  const FileUser::Fence fence_;
  uint64_t bytes_;
  Bytes small_;
  uint64_t committed_bytes_;    // the file's length in the names
  uint64_t flushed_bytes_ = 0;  // its length at the latest flush()
  uint64_t piece_begin_;        // in the file: of the open piece, or of the next one
  bool in_pieces_ = false;
  std::shared_ptr<PieceWriter> piece_;
  /// The bytes of the open piece that no short piece has. Kept from a sync on, up to tail_bytes_max.
  std::optional<Bytes> tail_;
  std::vector<NodeId> avoided_;  // that failed during the latest piece
  size_t nodes_up_ = SIZE_MAX;
  std::optional<Error> error_;    // the first one: nothing goes on after it
  uint64_t announced_piece_ = 0;  // see OpenPieces
  bool closed_ = false, is_revoked_ = false;
  Semaphore turn_{1};
};

}  // namespace asterism
