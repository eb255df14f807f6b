#include "node/large_turns.h"

#include "node/node_rpc.h"

namespace asterism {

LargeTurns::LargeTurns(Member& member) : member_(member) {
  member.rpc.handle(rpc_method::node_large_turn, [this](RpcRequest request) -> Task<Result<Bytes>> {
    constexpr uint64_t assumed_bytes = 16 << 20;  // decides when the turn lapses
    LargeRequests::Claim& claim = claims_.try_emplace(request.from, &arbitrated_).first->second;
    if (!claim.set(request.payload == "begin" ? assumed_bytes : 0)) co_await claim.wait();
    co_return Bytes();
  });
  member.liveness.on_change([this](NodeId node, bool up) {
    if (!up && claims_.contains(node)) (void)claims_.at(node).set(0);
  });
}

/// The first of this node's three, in the order of their ids.
NodeId LargeTurns::arbiter() const {
  const auto& nodes = member_.cluster.nodes();
  const auto place = std::distance(nodes.begin(), nodes.lower_bound(member_.options.self));
  return nodes.contains(member_.options.self) ? std::next(nodes.begin(), place / 3 * 3)->first : member_.options.self;
}

Task<void> LargeTurns::pace(LargeRequests& requests, const NodeEnvironment& environment, uint64_t budget_bytes) {
  constexpr uint64_t ample_free_bytes = 128 << 20;
  const Executor& executor = member_.ports.executor;
  while (true) {
    co_await requests.await_demand();
    const NodeId asked = arbiter();
    const bool is_ample = environment.resident_bytes().value_or(0) + ample_free_bytes <= budget_bytes;
    const bool asks = !is_ample && member_.liveness.up(asked);
    // Without an answer the turn begins all the same.
    if (asks) (void)co_await member_.rpc.call(asked, rpc_method::node_large_turn, "begin", executor.now() + 30s);
    co_await requests.give_turn();
    if (asks) (void)co_await member_.rpc.call(asked, rpc_method::node_large_turn, "end", executor.now() + 5s);
  }
}

}  // namespace asterism
