// How the section "access" applies commands that were proposed below today's feature level.
#pragma once

#include "engine/base/result.h"
#include "engine/cluster/feature_level.h"

namespace asterism::access {

class AccessCommand;

/// Clears the fields that nodes at that level ignored. Errors: unsupported for a command that they did not know.
Status reduce_to_level(AccessCommand& command, FeatureLevel level);

}  // namespace asterism::access
