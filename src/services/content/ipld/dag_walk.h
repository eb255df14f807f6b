// Visits the blocks of a DAG of any codecs, depth first: for `refs`, `dag stat` and CARs.
#pragma once

#include "services/content/ipld/blocks.h"
#include "services/content/ipld/piece_stream.h"
#include "services/content/ipld/walk_state.h"

namespace asterism::content {

/// To be called before a DAG is read as a tree. It needs all blocks.
/// Errors: the source's; too_large beyond the limits of Unfolded.
Task<Result<Unfolded>> check_unfolding(BlockSource& source, Cid root);

struct DagWalkOptions {
  /// Otherwise a block is visited once for each way to it, after check_unfolding() unless `depth_max` is at most 1.
  bool unique = true;
  /// Blocks at this depth are visited but not read.
  std::optional<uint32_t> depth_max{};
};

struct DagVisit {
  Cid cid;
  std::optional<Cid> parent{};  // none for the root
  std::string name{};           // of the parent's link, if that is of dag-pb
  Bytes bytes{};
};

/// A stream in the sense of piece_stream.h.
class DagWalk {
 public:
  static constexpr uint32_t levels_max = 1'000'000;

  DagWalk(BlockSource& source, Cid root, DagWalkOptions options = {});

  /// The root first, parents before children, links in their order; none at the end.
  /// Errors: those of the source and of links_of(); too_large.
  Task<Result<std::optional<DagVisit>>> next();

 private:
  struct Step {
    Cid cid;
    std::string name{};
    uint32_t depth = 0;
  };

  static Result<std::vector<Step>> steps_below(const Step& parent, BytesView block);
  uint32_t reach_at(uint32_t depth) const { return options_.depth_max ? *options_.depth_max - depth : 1; }
  Status descend(const Step& parent, BytesView block);

  BlockSource& source_;
  DagWalkOptions options_;
  std::optional<Cid> root_;  // until the first call
  WalkStack<Step> ahead_;
  std::vector<Cid> ancestors_;  // by depth
  VisitedBlocks visited_;
  TurnMeter turns_;
};

}  // namespace asterism::content
