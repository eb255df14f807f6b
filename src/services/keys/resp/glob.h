// The patterns of KEYS, SCAN and PSUBSCRIBE. Pure.
#pragma once

#include "engine/base/bytes.h"

namespace asterism::keys::resp {

/// With *, ?, [a-z], [^a] and backslashes. It takes time up to the product of both lengths, and gives way on a fiber.
bool matches(BytesView pattern, BytesView text);

}  // namespace asterism::keys::resp
