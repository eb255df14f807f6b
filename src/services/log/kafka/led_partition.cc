#include "services/log/kafka/led_partition.h"

#include <algorithm>

#include "services/log/partitions/near_replica.h"

namespace asterism::kafka {

Instant deadline_in(Executor& executor, int32_t ms) {
  return executor.now() + std::clamp<Duration>(std::chrono::milliseconds(ms), least_timeout, most_timeout);
}

Error find_led(log::PartitionedLog& log, const Client& client, Permission permission, const log::Topic* topic,
               int32_t index, int32_t epoch, std::shared_ptr<log::Partition>& found, Replicas replicas) {
  if (topic != nullptr && !client.may(permission, topic->name)) return Error::topic_authorization_failed;
  if (topic == nullptr || index < 0 || static_cast<size_t>(index) >= topic->partitions.size())
    return Error::unknown_topic_or_partition;
  if (permission == Permission::write && topic->name == log::offsets_topic) return Error::invalid_topic;
  found = log.partition(*topic, index);
  if (found == nullptr) return Error::not_leader_or_follower;
  const bool follows =
      replicas == Replicas::followers_too && log::follows_live_leader(log.context().member, found->group());
  if (!found->leads() && !follows) return Error::not_leader_or_follower;
  const auto term = static_cast<int32_t>(log.context().member.local_groups.term(found->group()).value);
  if (epoch != no_epoch && epoch < term) return Error::fenced_leader_epoch;
  if (epoch != no_epoch && epoch > term) return Error::unknown_leader_epoch;
  return Error::none;
}

}  // namespace asterism::kafka
