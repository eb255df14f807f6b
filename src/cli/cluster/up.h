// The options of `up` that `setup` has too.
#pragma once

#include "front/command/cluster_folder.h"
#include "front/command/command.h"

namespace asterism {

/// Which services are served, their ports and their settings.
void add_service_options(CLI::App& command, ClusterOptions& cluster);

}  // namespace asterism
