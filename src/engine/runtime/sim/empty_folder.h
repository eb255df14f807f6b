// The loss of a simulated disk, or of one folder on it.
#pragma once

#include "engine/runtime/sim/file_store.h"

namespace asterism::sim {

/// Durably, while the machine runs no process. "" is the whole disk.
void empty_folder(FileStore& store, const std::string& folder);

}  // namespace asterism::sim
