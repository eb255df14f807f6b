// Topics that get further replicas when a machine joins do so only if the machine has room for them.
#pragma once

#include "services/log/service/log_report.h"

namespace asterism::log {

/// Of the topics that want more replicas than they have, the smallest go on wanting them while they fit into
/// `room_bytes` together. The others keep their present number until an operator raises it. Errors: those of
/// PartitionedLog::propose.
Task<Status> limit_growing_topics(PartitionedLog& log, LogReport& report, uint64_t room_bytes, Instant deadline);

}  // namespace asterism::log
