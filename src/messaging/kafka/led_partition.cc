#include "messaging/kafka/led_partition.h"

#include <algorithm>

#include "messaging/near_replica.h"

namespace asterism::kafka {

Instant deadline_in(Executor& executor, int32_t ms) {
  return executor.now() + std::clamp<Duration>(std::chrono::milliseconds(ms), least_timeout, most_timeout);
}

Error find_led(messaging::PartitionedLog& log, const Client& client, Permission permission,
               const messaging::Topic* topic, int32_t index, int32_t epoch,
               std::shared_ptr<messaging::Partition>& found, Replicas replicas) {
  if (topic != nullptr && !client.may(permission, topic->name)) return Error::topic_authorization_failed;
  if (topic == nullptr || index < 0 || static_cast<size_t>(index) >= topic->partitions.size())
    return Error::unknown_topic_or_partition;
  if (permission == Permission::write && topic->name == messaging::offsets_topic) return Error::invalid_topic;
  found = log.partition(*topic, index);
  if (found == nullptr) return Error::not_leader_or_follower;
  const bool follows =
      replicas == Replicas::followers_too && messaging::follows_live_leader(log.context().member, found->group());
  if (!found->leads() && !follows) return Error::not_leader_or_follower;
  const auto term = static_cast<int32_t>(log.context().member.host.raft(found->group()).term().value);
  if (epoch != no_epoch && epoch < term) return Error::fenced_leader_epoch;
  if (epoch != no_epoch && epoch > term) return Error::unknown_leader_epoch;
  return Error::none;
}

}  // namespace asterism::kafka
