// Paths of znodes.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::keys::zookeeper {

inline constexpr BytesView root_path = "/";
/// Every tree has these, and no client can delete them. Parents come first.
inline constexpr BytesView built_in_paths[] = {root_path, "/zookeeper", "/zookeeper/config", "/zookeeper/quota"};

/// Absolute, in UTF-8 without control characters, within path_bytes_max, and without the names "", "." and "..".
bool is_valid_path(BytesView path);
bool is_built_in(BytesView path);
/// Both take a valid path other than the root.
BytesView parent_of(BytesView path);
BytesView name_of(BytesView path);

}  // namespace asterism::keys::zookeeper
