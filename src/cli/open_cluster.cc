#include "cli/open_cluster.h"

#include "cli/node_tls.h"

namespace asterism {

Result<std::vector<OpenedNode>> open_cluster(RealCore& core, const std::string& data) {
  TRY(std::vector<NodeConfig> configs, nodes_of_cluster(data));
  std::vector<OpenedNode> nodes;
  for (NodeConfig& config : configs) {
    TRY(auto tls, asking_tls(core, config));
    nodes.push_back({std::move(config), std::move(tls)});
  }
  return nodes;
}

Result<OpenedService> open_service(RealCore& core, const std::string& data, std::string_view port,
                                   std::string_view when_off) {
  TRY(std::vector<NodeConfig> nodes, nodes_of_cluster(data));
  TRY(auto tls, asking_tls(core, nodes.front()));
  std::erase_if(nodes, [&](const NodeConfig& node) { return node.service_address(port).port == 0; });
  if (nodes.empty()) return fail(ErrorCode::unavailable, "the nodes in {} {}", data, when_off);
  return OpenedService{std::move(nodes), std::move(tls)};
}

}  // namespace asterism
