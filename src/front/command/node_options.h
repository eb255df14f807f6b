// Derives the settings of one node from the command-line options alone.
#pragma once

#include "front/command/cluster_folder.h"

namespace asterism {

/// Applies the options' ports, services, settings, memory and cores to a node that has the default settings. `before`,
/// if not null, is the node's previous configuration: see ServicePort::is_added. Errors: invalid_argument.
Status apply_node_options(NodeConfig& node, const ClusterOptions& options, const NodeConfig* before);

}  // namespace asterism
