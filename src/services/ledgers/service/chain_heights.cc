#include "services/ledgers/service/chain_heights.h"

namespace asterism::ledgers {

ChainHeights::ChainHeights(const ServiceContext& context, Chain chain) : context_(context), chain_(std::move(chain)) {
  context.member.rpc.handle(chain_.method, [this](RpcRequest) -> Task<Result<Bytes>> {
    CO_TRY(const uint64_t height, co_await chain_.own_height());
    Bytes answer;
    ByteWriter(answer).varint(height);
    co_return answer;
  });
}

Task<Result<std::vector<NodeData::Lack>>> ChainHeights::lacks() {
  constexpr Duration height_limit = 5s;
  std::vector<NodeData::Lack> found;
  std::vector<NodeId> peers;
  for (const auto& [id, node] : context_.member.cluster.nodes())
    if (node.port(std::string(chain_.peer_port)) != 0 && context_.member.liveness.up(id)) peers.push_back(id);
  if (std::erase(peers, context_.self) == 0) co_return found;  // this node takes no blocks from others

  uint64_t highest = 0;
  for (const Result<Bytes>& answer : co_await context_.member.rpc.call_all(peers, chain_.method, {}, height_limit)) {
    if (!answer) co_return fail(answer.error());
    highest = std::max(highest, ByteReader(*answer).varint());
  }
  if (highest == 0) co_return found;  // no peer has a chain to share
  wanted_height_ = std::min(wanted_height_, highest);
  CO_TRY(const uint64_t own, co_await chain_.own_height());
  if (own < wanted_height_) found.push_back({.what = fmt::format("is fetching the blocks of {}", chain_.name)});
  co_return found;
}

}  // namespace asterism::ledgers
