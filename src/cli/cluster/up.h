// The options of `up` that `setup` has too.
#pragma once

#include "cli/cluster_folder.h"
#include "cli/commands.h"

namespace asterism {

/// Which services are served, their ports and their settings.
void add_service_options(CLI::App& command, ClusterOptions& cluster);

}  // namespace asterism
