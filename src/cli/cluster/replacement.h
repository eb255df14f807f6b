// Empties a local cluster, or replaces its data with a saved state. No node may run meanwhile.
#pragma once

#include <string>

#include "front/command/cluster_folder.h"

namespace asterism {

/// While this file exists, the cluster's data must not be served.
inline std::string unfinished_path(const std::string& data) { return data + "/unfinished"; }
inline std::string states_folder(const std::string& data) { return data + "/states"; }

/// Errors: already_exists if a node runs where this process cannot signal it, as in a container.
Status check_none_runs_elsewhere(const std::vector<NodeConfig>& firsts);
/// These two may run while the nodes do. Errors: no_space if the copy would not fit on its disk; io.
Status check_room_to_save(const std::string& data);
Status check_room_to_load(const std::string& data, const std::string& name);
/// Saves the data of all nodes as the state `name`, replacing any state of that name. Errors: io.
Status save_state(const std::string& data, const std::string& name);
/// Checks that the saved state can be loaded. Errors: not_found; invalid_argument if the cluster has other nodes now.
Status check_state(const std::string& data, const std::string& name);
/// Loads the saved `state`. If `state` is empty, deletes the data, and the nodes found a new cluster. Errors: io.
Status replace_data(const std::string& data, const std::string& state);
/// Completes a replacement that was interrupted, or empties a cluster whose --init has not ended. Errors:
/// already_exists if a node runs; io.
Status finish_replacement(const std::string& data);

}  // namespace asterism
