// Planted bugs of content: see engine/base/defects.h.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A block from a peer is taken for the wanted one although its hash differs.
inline constexpr Defect trust_peer_blocks{"trust_peer_blocks"};
/// A new block does not hold those of its children that are stored already.
inline constexpr Defect share_blocks_uncounted{"share_blocks_uncounted"};
/// A pack is removed with the first of its blocks, not with the last.
inline constexpr Defect remove_used_packs{"remove_used_packs"};
/// Garbage collection takes the blocks of requests that are still adding.
inline constexpr Defect collect_during_sessions{"collect_during_sessions"};
/// A recursive pin checks only that its root is stored.
inline constexpr Defect pin_root_alone{"pin_root_alone"};
/// A file that was edited is taken for unchanged.
inline constexpr Defect trust_old_stamps{"trust_old_stamps"};
/// A commit moves the name although another one has moved it meanwhile.
inline constexpr Defect overwrite_names{"overwrite_names"};

inline constexpr Defect of_content[] = {trust_peer_blocks,       share_blocks_uncounted, remove_used_packs,
                                        collect_during_sessions, pin_root_alone,         trust_old_stamps,
                                        overwrite_names};

}  // namespace asterism::defect
