// What the requests to a partition's leader have in common. Internal to this folder.
#pragma once

#include "services/log/kafka/broker.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

inline constexpr Duration least_timeout = 1s, most_timeout = std::chrono::minutes(5);
inline constexpr int32_t no_epoch = -1;

/// For the timeout that a request names.
Instant deadline_in(Executor& executor, int32_t ms);

enum class Replicas : uint8_t { leader, followers_too };

/// A partition that this node leads, or why the client gets none. `epoch`: the client's leader epoch.
Error find_led(log::PartitionedLog& log, const Client& client, Permission permission, const log::Topic* topic,
               int32_t index, int32_t epoch, std::shared_ptr<log::Partition>& found,
               Replicas replicas = Replicas::leader);

}  // namespace asterism::kafka
