// Bytes of files are balanced among the nodes.

#include <algorithm>

#include "filesystem/cluster_files.h"
#include "filesystem/upkeep.h"

namespace asterism {

namespace {

constexpr Duration balance_every = 60s;
constexpr size_t looked_through_at_once = 500;
/// As much as is copied in a minute: then the nodes are asked again.
constexpr uint64_t moved_bytes_max = Upkeep::copy_bytes_per_s * 60;

}  // namespace

Task<void> Upkeep::balance() {
  while (true) {
    co_await sleep_for(balance_every);
    const auto move = co_await next_move();
    if (!move) continue;
    std::vector<uint64_t> moved = co_await carry_out(*move);
    if (moved.empty()) continue;
    context_.log.info("{} pieces moved from node {} to node {}, which has more room", moved.size(), move->from,
                      move->to);
    co_await sleep_for(kept_for_readers);
    const NamesMachine* machine = names_.led();
    if (machine == nullptr) continue;  // the node finds them when it looks through its disk
    std::erase_if(moved, [&](uint64_t piece) {
      const auto place = machine->places().find(piece);
      return !place || (*place && std::ranges::binary_search((*place)->nodes, move->from));
    });
    pieces_.drop(move->from, moved);
  }
}

Task<std::optional<Upkeep::Move>> Upkeep::next_move() {
  if (names_.led() == nullptr || leaving_node(context_.member.cluster)) co_return std::nullopt;
  struct Filled {
    NodeId node;
    double used_bytes = 0, all_bytes = 0;
    double share() const { return used_bytes / all_bytes; }
  };
  std::vector<Filled> nodes;
  for (const auto& [id, info] : std::map(context_.member.cluster.nodes())) {
    const auto space = co_await pieces_.space(id);
    if (!space || !space->counted) co_return std::nullopt;
    const auto used = static_cast<double>(space->used_bytes);
    nodes.push_back({id, used, std::max(used + static_cast<double>(space->free_bytes), 1.0)});
  }
  const auto [emptiest, fullest] = std::ranges::minmax_element(nodes, {}, &Filled::share);
  if (nodes.size() < 2 || fullest->share() - emptiest->share() <= imbalance_max) co_return std::nullopt;
  // After it, both are filled alike.
  const double bytes = (fullest->share() - emptiest->share()) / (1 / fullest->all_bytes + 1 / emptiest->all_bytes);
  co_return Move{fullest->node, emptiest->node, std::min(static_cast<uint64_t>(bytes), moved_bytes_max)};
}

Task<std::vector<uint64_t>> Upkeep::carry_out(Move move) {
  std::vector<uint64_t> moved;
  uint64_t bytes = 0;
  for (uint64_t from = 0; names_.led() != nullptr;) {
    const auto pieces = names_.led()->places().held_by(move.from, from, looked_through_at_once);
    if (!pieces || pieces->empty()) break;
    from = pieces->back() + 1;
    for (const uint64_t piece : *pieces) {
      const NamesMachine* machine = names_.led();
      if (machine == nullptr) co_return moved;
      const auto place = machine->places().find(piece);
      if (!place || !*place || std::ranges::binary_search((*place)->nodes, move.to)) continue;
      if (bytes + (*place)->bytes > move.bytes) co_return moved;
      if (!co_await copy(piece, **place, move.to)) co_return moved;
      Step step;
      step.mutable_lost()->set_node(move.from.value);
      step.mutable_lost()->add_pieces(piece);
      step.mutable_lost()->set_may_return(true);
      if (!co_await names_.take(administrator, std::move(step))) co_return moved;
      moved.push_back(piece);
      bytes += (*place)->bytes;
    }
  }
  co_return moved;
}

}  // namespace asterism
