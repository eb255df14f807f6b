// The hash slots of Redis Cluster. Pure.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::keys::resp {

inline constexpr uint32_t slots = 16384;

/// By the key's hash tag, if it has one.
uint32_t slot_of(BytesView key);

}  // namespace asterism::keys::resp
