// The node that the Debian package's systemd service runs, as the user asterism.
#pragma once

#include "engine/runtime/real/process.h"
#include "front/command/cluster_folder.h"

namespace asterism {

inline constexpr const char* packaged_node_folder = "/var/lib/asterism/node";

/// Errors: unauthorized unless this process runs as root; not_found unless the package is installed.
Status check_may_start_packaged_service();

/// Whether it is the package's node and this process runs as root. Started directly, the node would write files that
/// the service cannot open.
bool needs_packaged_service(const NodeConfig& config);

/// Hands the node's folder and settings over to the service, enables and starts that, and waits until the node
/// answers. Errors: unavailable, timeout.
Result<ProcessName> start_packaged_service(const NodeConfig& config);

}  // namespace asterism
