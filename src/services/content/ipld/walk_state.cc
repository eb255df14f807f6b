#include "services/content/ipld/walk_state.h"

#include "engine/base/hash.h"

namespace asterism::content {

/// Whoever forges a collision only makes a walk of their own DAG skip a block.
VisitedBlocks::Key VisitedBlocks::key_of(const Cid& cid) {
  const Bytes bytes = cid.bytes();
  return {xxh3(bytes, 1), xxh3(bytes, 2)};
}

Result<VisitedBlocks::Visit> VisitedBlocks::visit(const Cid& cid, uint32_t reach) {
  const auto [found, is_new] = reaches_.try_emplace(key_of(cid), reach);
  if (reaches_.size() > blocks_max)
    return fail(ErrorCode::too_large, "a walk without duplicates visits at most {} blocks", blocks_max);
  if (is_new) return Visit::first;
  if (found->second >= reach) return Visit::repeated;
  found->second = reach;
  return Visit::farther;
}

bool VisitedBlocks::covers(const Cid& cid, uint32_t reach) const {
  const auto found = reaches_.find(key_of(cid));
  return found != reaches_.end() && found->second >= reach;
}

}  // namespace asterism::content
