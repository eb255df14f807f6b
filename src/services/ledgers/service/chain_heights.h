// Tells whether a node that lost its disk has caught up with a mined chain. Blocks arrive by the chain's own protocol.
#pragma once

#include "front/service/node_data.h"
#include "front/service/service.h"

namespace asterism::ledgers {

namespace method {
/// These RPC methods return the height of the node's chain (varint).
inline constexpr RpcMethod bitcoin_height = 1300, ethereum_height = 1301;
}  // namespace method

/// Used by one core.
class ChainHeights {
 public:
  struct Chain {
    std::string_view name;       // "Bitcoin"
    std::string_view peer_port;  // a node that does not listen on this port shares no blocks
    RpcMethod method = 0;
    std::function<Task<Result<uint64_t>>()> own_height;
  };

  /// Registers its RPC handler. The context must outlive it.
  ChainHeights(const ServiceContext& context, Chain chain);

  /// Returns no lack once this node has reached its peers' longest chain. Errors: those of the RPCs and of the chain.
  Task<Result<std::vector<NodeData::Lack>>> lacks();

 private:
  const ServiceContext& context_;
  const Chain chain_;
  uint64_t wanted_height_ = UINT64_MAX;  // the height to reach; it never rises, since the others may go on mining
};

/// Returns the height of the node's chain, or 0 if the node shares no blocks because it is unused or cut off. Wakes a
/// node that was ever used, and so its neighbours.
template <class MiningNode>
Task<Result<uint64_t>> shared_height_of(MiningNode& node) {
  CO_TRY(const bool was_used, co_await node.was_used());
  if (!was_used) co_return 0;
  CO_TRY_STATUS(co_await node.open());
  co_return node.connections().is_cut_off() ? 0 : static_cast<uint64_t>(node.chain().tip().height);
}

}  // namespace asterism::ledgers
