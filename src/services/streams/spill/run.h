// Pairs in the order of their keys, in a temporary file that is written once.
//
// The file is a tree of blocks. A block has its pairs (key and value, each with its length), the offset of each pair as
// a u32, their number as a u32, and the xxh3 of all that. A block above the leaves has a pair for each block below it:
// a key that is not before that block's last and is before the next block's first, and the block's offset and size.
#pragma once

#include "engine/storage/scratch_folder.h"

namespace asterism::streams {

/// It holds one block of each level. Pairs are added, then it is finished, then it is read. After an error it can only
/// be destroyed. One thread at a time may use it. Errors: those of ScratchFile; corrupt.
class Run {
 public:
  static Result<std::unique_ptr<Run>> create(ScratchFolder& folder);

  /// Keys must ascend.
  Status add(BytesView key, BytesView value);
  Status finish();

  /// To the first pair at or after the key.
  Status seek(BytesView key);
  Status next();
  bool is_valid() const { return path_[0].at < path_[0].count; }
  /// The views are good until the next move.
  BytesView key() const { return pair_.key; }
  BytesView value() const { return pair_.value; }

  uint64_t bytes() const { return size_; }
  uint64_t pairs() const { return pairs_; }

 private:
  struct Pair {
    BytesView key, value;
  };
  struct Extent {
    uint64_t offset = 0, size = 0;
  };
  /// A block that is being written.
  struct Draft {
    Bytes pairs, offsets;
    size_t count() const { return offsets.size() / sizeof(uint32_t); }
  };
  struct Block {
    Pair pair_at(size_t place) const;
    /// Sets `at` to the first pair at or after the key.
    void find(BytesView key);

    uint64_t offset = UINT64_MAX;
    Bytes bytes;
    size_t count = 0, at = 0;
  };

  explicit Run(std::unique_ptr<ScratchFile> file) : file_(std::move(file)), drafts_(1) {}

  void add_to(size_t level, BytesView key, BytesView value);
  Status close(size_t level, BytesView bound);
  Result<Extent> write(Draft& draft);
  Status load(size_t level, Extent extent);
  Status descend(size_t level, BytesView key);
  Status settle();

  const std::unique_ptr<ScratchFile> file_;
  uint64_t size_ = 0, pairs_ = 0;

  std::vector<Draft> drafts_;  // by level, the leaf first
  Bytes last_key_, unwritten_;

  std::vector<Block> path_;  // by level, to the current pair
  Pair pair_;
};

}  // namespace asterism::streams
