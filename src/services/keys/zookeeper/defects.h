// Planted bugs of the ZooKeeper face: see engine/base/defects.h.
#pragma once

#include "engine/base/defects.h"

namespace asterism::keys::zookeeper::defect {

/// The leader answers pings without renewing their sessions.
inline constexpr Defect ignore_pings{"ignore_pings"};
/// A multi that fails keeps the changes of its earlier operations.
inline constexpr Defect keep_failed_multi{"keep_failed_multi"};
/// setWatches does not fire the watches whose znodes changed while the client was disconnected.
inline constexpr Defect forget_missed_events{"forget_missed_events"};
/// A write is answered before the watch events that it caused.
inline constexpr Defect reply_before_event{"reply_before_event"};
/// A replica that restarts does not load the sessions.
inline constexpr Defect forget_znode_owners{"forget_znode_owners"};

inline constexpr Defect all[] = {ignore_pings, keep_failed_multi, forget_missed_events, reply_before_event,
                                 forget_znode_owners};

}  // namespace asterism::keys::zookeeper::defect
