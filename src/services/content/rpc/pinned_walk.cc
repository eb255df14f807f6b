#include "services/content/rpc/pinned_walk.h"

#include "services/content/ipld/links.h"

namespace asterism::content::rpc {

Status PinnedWalk::push_unvisited(std::vector<Cid> cids) {
  std::vector<Step> steps;
  std::vector<Cid> wanted;
  for (Cid& cid : cids) {
    TRY(const VisitedBlocks::Visit visit, visited_.visit(cid.v1(), 1));
    if (visit != VisitedBlocks::Visit::first) continue;
    if (is_read(cid)) wanted.push_back(cid);
    steps.push_back({.cid = std::move(cid)});
  }
  source_.expect(std::move(wanted));
  return ahead_.push(std::move(steps));
}

Task<Result<std::optional<PinnedWalk::Visit>>> PinnedWalk::next() {
  if (ahead_.empty()) co_return std::nullopt;
  const Cid cid = ahead_.pop().cid;
  Result<Bytes> block = Bytes();
  if (is_read(cid)) block = co_await source_.get(cid);
  if (turns_.is_due(block ? block->size() : 0)) co_await long_turn();
  if (!block) co_return Visit{.cid = cid, .read = fail(block.error())};
  Result<std::vector<Cid>> links = links_of(cid.codec, *block);
  if (!links) co_return Visit{.cid = cid, .read = fail(links.error())};
  CO_TRY_STATUS(push_unvisited(std::move(*links)));
  co_return Visit{.cid = cid};
}

}  // namespace asterism::content::rpc
