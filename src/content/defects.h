// Planted bugs of content.
#pragma once

#include "base/defects.h"

namespace asterism::defect {

/// A block from a peer is taken for the wanted one although its hash differs.
inline constexpr Defect trust_peer_blocks{"trust_peer_blocks"};

inline constexpr Defect of_content[] = {trust_peer_blocks};

}  // namespace asterism::defect
