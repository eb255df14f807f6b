#include "services/content/ipld/dag_walk.h"

#include "services/content/ipld/dag_pb.h"
#include "services/content/ipld/links.h"

namespace asterism::content {

Task<Result<Unfolded>> check_unfolding(BlockSource& source, Cid root) {
  CO_TRY(const Unfolded size, co_await source.measure(root));
  if (size.bytes <= Unfolded::bytes_max && size.blocks <= Unfolded::blocks_max) co_return size;
  co_return fail(
      ErrorCode::too_large,
      "the DAG {} unfolds into {} bytes in {} blocks, and the limits are {} and {}: ask for a part of it, or "
      "for a CAR without duplicates",
      root.text(), size.bytes, size.blocks, Unfolded::bytes_max, Unfolded::blocks_max);
}

DagWalk::DagWalk(BlockSource& source, Cid root, DagWalkOptions options)
    : source_(source), options_(options), root_(std::move(root)) {}

Task<Result<std::optional<DagVisit>>> DagWalk::next() {
  if (root_) {
    const bool unfolds = !options_.unique && options_.depth_max.value_or(levels_max) > 1;
    if (unfolds) CO_TRY_STATUS(co_await check_unfolding(source_, *root_));
    CO_TRY_STATUS(ahead_.push({{.cid = *root_}}));
    root_.reset();
  }
  while (!ahead_.empty()) {
    Step step = ahead_.pop();
    auto visit = VisitedBlocks::Visit::first;
    if (options_.unique) {
      CO_TRY(visit, visited_.visit(step.cid, reach_at(step.depth)));
    }
    Bytes block;
    if (visit != VisitedBlocks::Visit::repeated && reach_at(step.depth) > 0) {
      CO_TRY(block, co_await source_.get(step.cid));
      CO_TRY_STATUS(descend(step, block));
    }
    if (turns_.is_due(block.size())) co_await long_turn();
    if (visit != VisitedBlocks::Visit::first) continue;
    co_return DagVisit{.cid = std::move(step.cid),
                       .parent = step.depth > 0 ? std::optional(ancestors_[step.depth - 1]) : std::nullopt,
                       .name = std::move(step.name),
                       .bytes = std::move(block)};
  }
  co_return std::nullopt;
}

Result<std::vector<DagWalk::Step>> DagWalk::steps_below(const Step& parent, BytesView block) {
  std::vector<Step> steps;
  if (parent.cid.codec == codec::dag_pb) {
    TRY(PbNode node, decode_dag_pb(block));
    for (PbLink& link : node.links)
      steps.push_back({.cid = std::move(link.cid), .name = link.name.value_or(""), .depth = parent.depth + 1});
    return steps;
  }
  TRY(std::vector<Cid> links, links_of(parent.cid.codec, block));
  for (Cid& link : links) steps.push_back({.cid = std::move(link), .depth = parent.depth + 1});
  return steps;
}

Status DagWalk::descend(const Step& parent, BytesView block) {
  TRY(std::vector<Step> steps, steps_below(parent, block));
  if (steps.empty()) return {};
  if (parent.depth >= levels_max) return fail(ErrorCode::too_large, "the DAG has more than {} levels", levels_max);
  ancestors_.resize(parent.depth);
  ancestors_.push_back(parent.cid);

  const uint32_t reach = reach_at(parent.depth + 1);
  std::vector<Cid> wanted;
  for (const Step& step : steps) {
    const bool follows_its_twin = !wanted.empty() && wanted.back() == step.cid;
    const bool is_skipped = reach == 0 || (options_.unique && (follows_its_twin || visited_.covers(step.cid, reach)));
    if (!is_skipped) wanted.push_back(step.cid);
  }
  if (!wanted.empty()) source_.expect(std::move(wanted));
  return ahead_.push(std::move(steps));
}

}  // namespace asterism::content
