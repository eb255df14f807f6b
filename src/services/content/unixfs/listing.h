// The entries of a directory, and of a whole tree. Both are streams in the sense of ipld/piece_stream.h.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/ipld/walk_state.h"
#include "services/content/unixfs/hamt.h"

namespace asterism::content {

/// Reads the shards of a HAMT, but not the blocks of the entries.
class DirectoryListing {
 public:
  static constexpr size_t batch_entries_max = 256;

  /// `directory` comes from stat_unixfs().
  DirectoryListing(BlockSource& source, UnixfsNode directory);

  /// In the order of the links, which in a HAMT is not that of the names; none at the end. Names are not checked. A
  /// caller that reads the entries' blocks passes each batch to BlockSource::expect.
  /// Errors: those of the source and of directory_links(); invalid_argument if it is no directory.
  Task<Result<std::vector<UnixfsEntry>>> next();

 private:
  Status enter(UnixfsNode node, ShardPlace place);

  BlockSource& source_;
  std::optional<UnixfsNode> root_;  // until the first call
  WalkStack<DirectoryLink> ahead_;
  TurnMeter turns_;
};

/// Errors: invalid_argument for "", ".", "..", and a name with "/" or a zero byte.
Status check_file_name(std::string_view name);

struct TreeItem {
  std::string path;  // below the root, whose own is ""
  UnixfsNode node;
};

/// Visits files, symlinks and directories, each directory before its entries, after check_unfolding().
class TreeWalk {
 public:
  /// With `allows_climbing`, the name of a file may begin with "../" as long as the file stays in the tree. The
  /// specification of the gateway's format=tar asks for that.
  TreeWalk(BlockSource& source, Cid root, bool allows_climbing = false);

  /// None at the end. Errors: those of the source, the decoders and check_file_name(); invalid_argument for a name that
  /// a directory has twice; too_large, also beyond path_bytes_max and path_segments_max.
  Task<Result<std::optional<TreeItem>>> next();

 private:
  Status enter(UnixfsNode node, ShardPlace place, uint32_t depth);
  Result<std::string> path_of(const DirectoryLink& link, UnixfsNode::Kind kind) const;

  BlockSource& source_;
  std::optional<Cid> root_;  // until the first call
  bool allows_climbing_;
  WalkStack<DirectoryLink> ahead_;
  std::vector<std::string> directories_;  // the paths of those that are open, by depth
  TurnMeter turns_;
};

}  // namespace asterism::content
