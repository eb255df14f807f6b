// What all parts of the service keys agree on.
#pragma once

#include "cluster/feature_level.h"

namespace asterism::keys {

/// The groups of Redis's and ZooKeeper's data.
inline constexpr FeatureLevel keys_feature_level = 14;

}  // namespace asterism::keys
