#include "services/ledgers/ledger_service_peers.h"

#include <algorithm>

namespace asterism::ledgers {

bool has_mined_chains(const NodeInfo& node) {
  return !node.place.machine || node.port("bitcoin_p2p") != 0 || node.port("ethereum_p2p") != 0;
}

std::vector<asterism::Address> neighbours(const ServiceContext& context, const std::string& port) {
  std::vector<const NodeInfo*> nodes;
  for (const auto& [id, node] : context.member.cluster.nodes())
    if (has_mined_chains(node)) nodes.push_back(&node);
  const auto self = std::ranges::find(nodes, context.self, &NodeInfo::id);
  if (self == nodes.end()) return {};
  std::vector<asterism::Address> addresses;
  auto at = self;
  for (size_t distance = 1, wanted = 1; distance < nodes.size(); ++distance) {
    if (++at == nodes.end()) at = nodes.begin();
    if (distance != wanted) continue;
    wanted *= 2;
    const NodeInfo& info = **at;
    if (info.port(port) != 0 && context.member.liveness.up(info.id)) addresses.push_back({info.host, info.port(port)});
  }
  return addresses;
}

}  // namespace asterism::ledgers
