// TCP to servers that have names.
#pragma once

#include "engine/runtime/real/core.h"

namespace asterism {

/// The core's network, but that connect() also takes names, which the system looks up, and tries their addresses in
/// turn. Errors: also not_found, where the name is unknown. The core must outlive it, and waits for lookups when it
/// ends.
std::unique_ptr<Network> make_named_network(RealCore& core);

}  // namespace asterism
