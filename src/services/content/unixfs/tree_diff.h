// The differences between two trees of UnixFS.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/ipld/walk_state.h"
#include "services/content/unixfs/hamt.h"

namespace asterism::content {

struct TreeChange {
  enum class Kind : uint8_t { added, removed, changed };

  std::string path;  // below the roots, whose own is ""
  std::optional<Cid> before{}, after{};

  Kind kind() const { return !before ? Kind::added : !after ? Kind::removed : Kind::changed; }
};

/// A stream in the sense of ipld/piece_stream.h. It reads neither equal subtrees nor equal shards, and of a file only
/// the root. A directory that was added or removed is one change. A directory on both sides is a change only if its
/// mode or mtime differs. Files differ if their CIDs do, whatever their versions are.
class TreeDiff {
 public:
  /// Of the blocks read, and of the differing entries of one directory.
  static constexpr uint64_t read_bytes_max = uint64_t{4} << 30, entries_bytes_max = 256 << 20;

  TreeDiff(BlockSource& source, Cid before, Cid after);

  /// Depth first, names in the order of their bytes; none at the end.
  /// Errors: those of the source and the decoders; too_large, also beyond path_bytes_max.
  Task<Result<std::optional<TreeChange>>> next();

 private:
  /// An entry or a shard on both sides.
  struct Sides {
    std::optional<Cid> before{}, after{};
  };
  struct Step {
    std::string name{};
    Sides sides;
    uint32_t depth = 0;
  };
  /// What the two sides of one directory do not have in common.
  struct Unmatched {
    std::map<std::string, Sides> entries;
    std::map<ShardPlace, Sides> shards;
    uint64_t bytes = 0;
  };

  static Status match(UnixfsNode node, ShardPlace place, bool is_after, Unmatched& unmatched);
  Task<Result<UnixfsNode>> read(Cid cid);
  Task<Status> descend(UnixfsNode before, UnixfsNode after, uint32_t depth);

  BlockSource& source_;
  WalkStack<Step> ahead_;
  std::vector<std::string> directories_;  // the paths of those that are open, by depth
  uint64_t read_bytes_ = 0;
  TurnMeter turns_;
};

}  // namespace asterism::content
