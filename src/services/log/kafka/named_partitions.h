// The partitions of a request that may name one many times.
#pragma once

#include "services/log/kafka/messages/all.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

/// Each once, in the order of names and indexes. No list: those of all topics.
Task<std::vector<TopicPartitions>> named_partitions(log::PartitionedLog& log,
                                                    std::optional<std::vector<TopicPartitions>> asked);

}  // namespace asterism::kafka
