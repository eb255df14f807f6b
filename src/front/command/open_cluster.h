// Opens a cluster for a client, by its folder or by the chosen server: the nodes, and the TLS to reach them with.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/runtime/real/core.h"
#include "front/command/cluster_folder.h"
#include "front/command/server.h"

namespace asterism {

struct OpenedNode {
  NodeConfig config;
  std::unique_ptr<Network> tls;  // null: the core's network
};

/// Those of nodes_to_ask() that the server does not call down, at least one. Errors: those of nodes_to_ask() and
/// asking_tls().
Result<std::vector<OpenedNode>> open_cluster(RealCore& core, const std::string& data);

/// The message for a cluster whose nodes are all stopped.
std::string no_node_runs(const std::string& data);

struct OpenedService {
  std::vector<NodeConfig> nodes;  // at least one
  std::unique_ptr<Network> tls;   // of the first node; null: the core's network
};

/// The nodes that serve the named port. Errors: likewise; unavailable if none does: "the nodes in DATA `when_off`",
/// or if all of them are stopped. Runs the core: call it before run_task, not within a task.
Result<OpenedService> open_service(RealCore& core, const std::string& data, std::string_view port,
                                   std::string_view when_off);

}  // namespace asterism
