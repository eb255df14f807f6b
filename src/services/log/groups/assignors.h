// The assignors: which member of a group shall read which partition. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "services/log/groups/topic_catalog.h"

namespace asterism::log {

inline constexpr std::string_view uniform_assignor = "uniform", range_assignor = "range";

struct Subscriber {
  std::vector<TopicShape> topics;        // each once
  std::vector<GroupPartition> previous;  // no partition is in those of two subscribers
};

/// The partitions of each subscriber, sorted. Every partition of a subscribed topic is in exactly one list.
using Targets = std::vector<std::vector<GroupPartition>>;

/// Moves a partition away from its previous member only for balance. Afterwards no member has a partition that a member
/// with two partitions fewer could take, so with equal subscriptions the counts differ by one at most. The work is
/// bounded: hundreds of members with different subscriptions may stay less balanced.
Targets assign_uniformly(const std::vector<Subscriber>& subscribers);

/// Cuts each topic into consecutive ranges, in the order of its subscribers. So topics with the same subscribers and
/// number of partitions are co-partitioned.
Targets assign_ranges(const std::vector<Subscriber>& subscribers);

}  // namespace asterism::log
