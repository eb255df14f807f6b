// Visits what pins hold, each block once however many pins share it.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/ipld/walk_state.h"

namespace asterism::content::rpc {

/// A stream in the sense of ipld/piece_stream.h, but it goes on after a block that cannot be read.
class PinnedWalk {
 public:
  struct Visit {
    Cid cid;
    Status read{};  // of the block and its links
  };

  /// A raw block has no links, and is read only with `reads_raw`.
  PinnedWalk(BlockSource& source, bool reads_raw) : source_(source), reads_raw_(reads_raw) {}

  /// Does nothing for a block that was met before. Errors: too_large.
  Status add_root(Cid root) { return push_unvisited({std::move(root)}); }
  /// Depth first; none when all that is below the roots so far has been visited. Errors: too_large.
  Task<Result<std::optional<Visit>>> next();

 private:
  struct Step {
    Cid cid;
  };

  bool is_read(const Cid& cid) const { return reads_raw_ || cid.codec != codec::raw; }
  Status push_unvisited(std::vector<Cid> cids);

  BlockSource& source_;
  const bool reads_raw_;
  WalkStack<Step> ahead_;
  VisitedBlocks visited_;
  TurnMeter turns_;
};

}  // namespace asterism::content::rpc
