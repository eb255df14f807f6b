// Tells whether a node that has lost its disk has a mined chain again. Its blocks come by the chain's own protocol.
#pragma once

#include "front/service/node_data.h"
#include "front/service/service.h"

namespace asterism::ledgers {

namespace method {
/// These answer the height of the node's chain (varint).
inline constexpr RpcMethod bitcoin_height = 1300, ethereum_height = 1301;
}  // namespace method

/// Used by one core.
class ChainHeights {
 public:
  struct Chain {
    std::string_view name;       // "Bitcoin"
    std::string_view peer_port;  // a node that does not listen there shares no blocks
    RpcMethod method = 0;
    std::function<Task<Result<uint64_t>>()> own_height;
  };

  /// Registers its RPC handler. The context must outlive it.
  ChainHeights(const ServiceContext& context, Chain chain);

  /// Empty once this node has reached the longest chain of the others. Errors: those of the calls and of the chain.
  Task<Result<std::vector<NodeData::Lack>>> lacks();

 private:
  const ServiceContext& context_;
  const Chain chain_;
  uint64_t wanted_height_ = UINT64_MAX;  // it never rises, since the others may go on mining
};

/// Wakes a node that was ever used, and so its neighbours. 0 for one that shares no blocks, being unused or cut off.
template <class MiningNode>
Task<Result<uint64_t>> shared_height_of(MiningNode& node) {
  CO_TRY(const bool was_used, co_await node.was_used());
  if (!was_used) co_return 0;
  CO_TRY_STATUS(co_await node.open());
  co_return node.connections().is_cut_off() ? 0 : static_cast<uint64_t>(node.chain().tip().height);
}

}  // namespace asterism::ledgers
