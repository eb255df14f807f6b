// Planted bugs of consensus groups. Those that other folders need too are in engine/base/defects.h.
#pragma once

#include "engine/base/defects.h"

namespace asterism::defect {

/// A group whose records in the write-ahead log are lost begins empty, and cuts its intact files.
inline constexpr Defect erase_unlogged_files{"erase_unlogged_files"};
/// A start does not finish the reset of a kept log, which is made beside the write of a received snapshot.
inline constexpr Defect leave_reset_unfinished{"leave_reset_unfinished"};
/// Damage that a read of a kept log finds is told to that reader alone.
inline constexpr Defect ignore_damaged_reads{"ignore_damaged_reads"};
/// A host whose disk has failed goes on naming itself as leader.
inline constexpr Defect lead_while_stopped{"lead_while_stopped"};
/// A group that goes to rest keeps its entries in memory.
inline constexpr Defect rest_without_snapshot{"rest_without_snapshot"};

}  // namespace asterism::defect
