// The bytes of a file, or of a range of it.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/ipld/walk_state.h"
#include "services/content/unixfs/unixfs_node.h"

namespace asterism::content {

/// What lies beyond the file's end is left out.
struct FileRange {
  uint64_t offset = 0, size = UINT64_MAX;
};

/// Which blocks of a file a range needs, in order. The caller reads them.
class FileWalk {
 public:
  static constexpr uint32_t levels_max = 64;
  /// Bounds the bytes of blocks that are not the file's own: a fixed allowance, and more for each byte of the range
  /// that has been reached. Chunks of one byte with two links a node stay below it.
  static constexpr uint64_t overhead_bytes_free = 16 << 20, overhead_bytes_per_byte = 1024;

  struct Part {
    Cid cid;
    uint64_t offset = 0, size = 0;  // in the file, as the parent declares
    uint32_t depth = 0;
  };

  FileWalk(BlockSource& source, uint64_t file_size, FileRange range);

  /// Of the range within the file.
  uint64_t size() const { return end_ - begin_; }
  /// Errors: too_large if that is above Unfolded::bytes_max.
  Status check_size() const;
  bool is_within_range(const Part& part) const { return part.offset >= begin_ && part.offset + part.size <= end_; }

  /// Takes the root, or the block of a part that was popped. Yields the bytes of the range that the block itself holds.
  /// Errors: corrupt if the block is no file of the declared size; too_large.
  Result<Bytes> enter(const Part& part, UnixfsNode node);
  bool empty() const { return ahead_.empty(); }
  Part pop() { return ahead_.pop(); }

 private:
  Status push_children(const Part& parent, UnixfsNode& node);

  BlockSource& source_;
  uint64_t begin_, end_;
  uint64_t overhead_bytes_ = 0;
  WalkStack<Part> ahead_;
};

/// Reads only the blocks that the range needs.
class FileStream final : public PieceStream {
 public:
  /// `file` comes from stat_unixfs().
  FileStream(BlockSource& source, UnixfsNode file, FileRange range = {});

  /// The bytes that the stream yields in all, unless it fails.
  uint64_t size() const { return walk_.size(); }
  /// Errors: those of the source and of FileWalk; invalid_argument for a directory or a symlink.
  Task<Result<Bytes>> next() override;

 private:
  Result<Bytes> enter_root();

  BlockSource& source_;
  FileWalk walk_;
  std::optional<UnixfsNode> root_;  // until the first call
  TurnMeter turns_;
};

}  // namespace asterism::content
