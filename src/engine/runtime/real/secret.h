// Cryptographically secure randomness: for keys and passwords.
#pragma once

#include "engine/base/bytes.h"

namespace asterism {

/// From the kernel.
Bytes secret_bytes(size_t size);

}  // namespace asterism
