#include "ledger/ledger_service_peers.h"

namespace asterism::ledger {

std::vector<asterism::Address> neighbours(const ServiceContext& context, const std::string& port) {
  const auto& nodes = context.member.cluster.nodes();
  const auto self = nodes.find(context.self);
  if (self == nodes.end()) return {};
  std::vector<asterism::Address> addresses;
  auto at = self;
  for (size_t distance = 1, wanted = 1; distance < nodes.size(); ++distance) {
    if (++at == nodes.end()) at = nodes.begin();
    if (distance != wanted) continue;
    wanted *= 2;
    const NodeInfo& info = at->second;
    if (info.port(port) != 0 && context.member.liveness.up(info.id)) addresses.push_back({info.host, info.port(port)});
  }
  return addresses;
}

}  // namespace asterism::ledger
