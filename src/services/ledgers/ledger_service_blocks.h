// The blocks of a mined chain in a backup, for Bitcoin and Ethereum alike: the item "blocks", whose content is the
// blocks of the best branch behind the first.
#pragma once

#include <algorithm>
#include <functional>

#include "engine/cluster/member.h"
#include "front/service/service_backup.h"
#include "services/ledgers/chain.h"
#include "services/ledgers/ledger_service_peers.h"

namespace asterism::ledgers {

inline constexpr const char* blocks_item = "blocks";

/// Adds the part "CHAIN-NODE" for each machine. One that is down counts only if `is_used`.
inline void plan_each_node(const Member& member, std::string_view chain, bool is_used, BackupPlan& plan) {
  // The first member is restored first, and so keeps the names of its wallets.
  const size_t first = plan.parts.size();
  for (const auto& [id, node] : member.cluster.nodes()) {
    if (!has_mined_chains(node)) continue;
    const bool is_up = member.liveness.up(id);
    if (is_up || is_used)
      plan.parts.push_back(
          {.name = fmt::format("{}-{}", chain, node.name), .node = is_up ? id : NodeId(), .home = node.name});
  }
  std::reverse(plan.parts.begin() + static_cast<ptrdiff_t>(first), plan.parts.end());
}

/// `tip` stays valid, also if its branch is left meanwhile. `encoded` reads a block by its id.
template <class Block>
Task<Status> save_blocks(const BlockNode<Block>& tip, std::function<Result<Bytes>(const Hash&)> encoded,
                         BackupWriter& out) {
  std::vector<const BlockNode<Block>*> branch;
  for (const BlockNode<Block>* node = &tip; node->parent != nullptr; node = node->parent) branch.push_back(node);
  if (branch.empty()) co_return Status();
  CO_TRY_STATUS(co_await out.add(blocks_item, {}));
  for (; !branch.empty(); branch.pop_back()) {
    CO_TRY(const Bytes block, encoded(branch.back()->id));
    CO_TRY_STATUS(co_await out.add({}, block));
  }
  co_return Status();
}

/// Adds the blocks as if a peer had sent them. `node` has room() and chain().
template <class Node, class Block>
Task<Status> restore_blocks(Node& node, Result<Block> (*decode)(BytesView), BackupReader& in) {
  for (uint64_t height = 1;; ++height) {
    CO_TRY(const std::optional<Bytes> content, co_await in.next_content());
    if (!content) co_return Status();
    CO_TRY(Block block, decode(*content));
    CO_TRY_STATUS(co_await node.room());
    const Result<bool> added = node.chain().add(std::move(block));
    if (!added && added.error().code != ErrorCode::already_exists)
      co_return fail(added.error().code, "block {} is rejected: {}", height, added.error().message);
    if (added && !*added) co_return fail(ErrorCode::corrupt, "the backup lacks the parent of block {}", height);
  }
}

}  // namespace asterism::ledgers
