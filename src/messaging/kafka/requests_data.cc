// Requests about records: produce, fetch, and where offsets are.
#include <algorithm>
#include <map>

#include "messaging/kafka/broker.h"
#include "messaging/kafka/error_codes.h"
#include "messaging/near_replica.h"
#include "messaging/partitioned_log.h"
#include "runtime/io.h"
#include "runtime/timeout.h"

namespace asterism::kafka {

using messaging::Partition;
using messaging::Topic;

namespace {

constexpr Duration least_timeout = 1s, most_timeout = std::chrono::minutes(5);
constexpr Duration catch_up_limit = 5s;
/// Between these, an answer takes half of the memory that the other connections leave.
constexpr uint64_t fetch_bytes_least = 1 << 20, fetch_bytes_most = 50 << 20;
constexpr int32_t no_epoch = -1;

Instant deadline_in(Executor& executor, int32_t ms) {
  return executor.now() + std::clamp<Duration>(std::chrono::milliseconds(ms), least_timeout, most_timeout);
}

enum class Replicas : uint8_t { leader, followers_too };

/// A partition that this node leads, or why the client gets none. `epoch`: the client's leader epoch.
Error find_led(messaging::PartitionedLog& log, const Client& client, Permission permission, const Topic* topic,
               int32_t index, int32_t epoch, std::shared_ptr<Partition>& found, Replicas replicas = Replicas::leader) {
  if (topic != nullptr && !client.may(permission, topic->name)) return Error::topic_authorization_failed;
  if (topic == nullptr || index < 0 || static_cast<size_t>(index) >= topic->partitions.size())
    return Error::unknown_topic_or_partition;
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

/// The follower to which the leader sends a consumer; 0 where it serves the consumer itself. Only the leader says that
/// an offset is out of range.
NodeId refer_to(const Member& member, const Partition& partition, uint64_t offset, std::string_view client_rack) {
  if (client_rack.empty() || !member.host.is_leader(partition.group())) return {};
  if (offset < partition.start() || offset > partition.end()) return {};
  return messaging::nearer_follower(member, partition.group(), client_rack);
}

/// The error for a batch that was not appended. A batch right behind one that must be sent again must be sent again
/// too. Told that it is out of order, librdkafka takes a new epoch, in which its retries to all partitions are stored
/// twice.
Error rejection(Client& client, ShardId partition, BytesView records, Error error) {
  constexpr size_t partitions_remembered = 1000;
  const auto batch = read_batch_header(records);
  if (!batch || batch->producer_id == no_producer) return error;
  const auto before = client.retried_up_to.find(partition);
  if (error == Error::out_of_order_sequence_number && before != client.retried_up_to.end() &&
      int64_t{before->second} + 1 == batch->base_sequence)
    error = Error::not_leader_or_follower;
  const bool is_retried =
      error == Error::not_leader_or_follower || error == Error::request_timed_out || error == Error::storage_error;
  if (!is_retried) return error;
  if (client.retried_up_to.size() == partitions_remembered) client.retried_up_to.clear();
  client.retried_up_to[partition] = batch->last_sequence();
  return error;
}

/// The answer to ListOffsets for a time, or for one of the numbers below 0 that name a place.
Task<std::expected<Partition::Found, Error>> offset_of(Partition& partition, int64_t timestamp, Instant deadline) {
  if (timestamp < latest_tiered_timestamp) co_return std::unexpected(Error::unsupported_version);
  if (const auto ready = co_await partition.become_ready(deadline); !ready)
    co_return std::unexpected(code_of(ready.error()));
  messaging::Answer<Partition::Found> found;
  if (timestamp >= 0) {
    found = co_await partition.find_time(timestamp, deadline);
  } else if (timestamp == max_timestamp) {
    found = co_await partition.find_latest_time(deadline);
  } else if (timestamp != latest_tiered_timestamp) {
    const uint64_t offset = timestamp == latest_timestamp ? partition.end() : partition.start();
    found = Partition::Found{static_cast<int64_t>(offset), -1, partition.epoch_of(offset)};
  }
  if (!found) co_return std::unexpected(code_of(found.error()));
  co_return *found;
}

/// Each partition once, by the name of its topic.
std::map<std::string, std::set<int32_t>> distinct(const std::vector<TopicPartitions>& topics) {
  std::map<std::string, std::set<int32_t>> all;
  for (const auto& topic : topics) all[topic.name].insert(topic.partitions.begin(), topic.partitions.end());
  return all;
}

/// Waits for any of some partitions to be written to.
class Poll final : public messaging::Watcher {
 public:
  ~Poll() override {
    for (auto& [group, partition] : watched_) partition->unwatch(*this);
  }
  void watch(const std::shared_ptr<Partition>& partition) {
    if (watched_.emplace(partition->group(), partition).second) partition->watch(*this);
  }
  void written() override {
    written_ = true;
    news_.wake_all();
  }
  Task<Status> wait() {
    while (!std::exchange(written_, false)) co_await news_.wait();
    co_return Status();
  }

 private:
  std::map<ShardId, std::shared_ptr<Partition>> watched_;
  bool written_ = false;
  WaitQueue news_;
};

}  // namespace

Task<std::optional<ProduceResponse>> Broker::produce(Client& client, ProduceRequest request, int16_t,
                                                     const Buffer& message) {
  const Instant deadline = deadline_in(context().executor, request.timeout_ms);
  const bool acks_known = request.acks >= -1 && request.acks <= 1;
  ProduceResponse response;
  struct Begun {
    size_t topic, partition;
    std::shared_ptr<Partition> to;
    std::unique_ptr<Partition::Appending> appending;
  };
  std::vector<Begun> begun;
  for (auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    for (auto& each : asked.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      const Topic* topic = log_.topics().find(asked.name);
      std::shared_ptr<Partition> partition;
      result.error = find_led(log_, client, Permission::write, topic, each.index, no_epoch, partition);
      if (!acks_known) result.error = Error::invalid_required_acks;
      if (request.transactional_id) {
        result.error = Error::unsupported_version;
        result.error_message = no_transactions;
      }
      const BytesView records = each.records.pieces.empty() ? BytesView() : each.records.pieces.front();
      if (result.error != Error::none) {
        if (partition) result.error = rejection(client, partition->group(), records, result.error);
        continue;
      }
      auto appending =
          co_await partition->append(message.keep(records), messaging::TopicSettings::of(topic->settings), deadline);
      if (appending)
        begun.push_back({response.topics.size() - 1, answered.partitions.size() - 1, partition, std::move(*appending)});
      else
        result.error = rejection(client, partition->group(), records, code_of(appending.error()));
      if (!appending && appending.error() == messaging::LogError::key_missing)
        result.error_message = "Compacted topic cannot accept message without key";
    }
  }
  for (Begun& each : begun) {
    auto& result = response.topics[each.topic].partitions[each.partition];
    auto done = co_await each.to->finish(*each.appending, deadline);
    result.error = done ? Error::none : code_of(done.error());
    if (!done) continue;
    result.base_offset = static_cast<int64_t>(each.appending->offset);
    result.log_append_time_ms = each.appending->append_time_ms;
    result.log_start_offset = static_cast<int64_t>(each.to->start());
  }
  if (request.acks == 0) co_return std::nullopt;
  co_return response;
}

/// True where something must be said at once.
Task<bool> Broker::collect(const Client& client, const FetchRequest& request, FetchResponse& response,
                           Partition::Fetched& fetched, MemoryShare::Hold& held) {
  response.topics.clear();
  fetched = {};
  held.set(0);
  bool urgent = false;
  const auto bytes_asked = static_cast<uint64_t>(std::max(request.max_bytes, 0));
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    answered.id = asked.id;
    for (const auto& each : asked.partitions) {
      // The topic may be deleted while one of its partitions is read.
      const Topic* topic = asked.name.empty() ? log_.topics().find(asked.id) : log_.topics().find(asked.name);
      auto& result = answered.partitions.emplace_back();
      result.index = each.partition;
      std::shared_ptr<Partition> partition;
      result.error = find_led(log_, client, Permission::read, topic, each.partition, each.current_leader_epoch,
                              partition, request.rack_id.empty() ? Replicas::leader : Replicas::followers_too);
      if (topic == nullptr && asked.name.empty()) result.error = Error::unknown_topic_id;
      if (result.error == Error::none) {
        const auto offset = static_cast<uint64_t>(each.fetch_offset);
        const NodeId follower = refer_to(context().member, *partition, offset, request.rack_id);
        if (follower) result.preferred_read_replica = static_cast<int32_t>(follower.value);
        const size_t before = fetched.batches.size();
        const uint64_t room = std::clamp((memory_.available() + held.bytes()) / 2, fetch_bytes_least, fetch_bytes_most);
        const uint64_t bytes_most = std::min(bytes_asked, room);
        const uint64_t left = bytes_most - std::min(bytes_most, fetched.bytes);
        // The first batch of all comes whole, however small the bounds are.
        if (!follower && (left > 0 || fetched.bytes == 0)) {
          auto got = co_await partition->fetch(
              offset, std::min<uint64_t>(left, static_cast<uint64_t>(std::max(each.max_bytes, 0))), fetched);
          if (!got) result.error = partition->leads() ? code_of(got.error()) : Error::not_leader_or_follower;
          held.set(fetched.bytes);
        }
        // More would not fit, so waiting for the client's `min_bytes` is of no use.
        urgent |= fetched.bytes >= room / 2;
        result.records.shared.assign(fetched.batches.begin() + static_cast<ptrdiff_t>(before), fetched.batches.end());
        result.high_watermark = result.last_stable_offset = static_cast<int64_t>(partition->end());
        result.log_start_offset = static_cast<int64_t>(partition->start());
      }
      urgent |= result.error != Error::none || result.preferred_read_replica >= 0;
    }
  }
  co_return urgent;
}

Task<FetchResponse> Broker::serve(Client& client, FetchRequest request, int16_t) {
  FetchResponse response;
  Partition::Fetched fetched;
  const auto new_session = static_cast<int32_t>(context().random.between(1, INT32_MAX));
  response.error = sessions_.open(context().executor.now(), new_session, request);
  if (response.error != Error::none) co_return response;
  const Instant deadline =
      context().executor.now() + std::clamp<Duration>(std::chrono::milliseconds(request.max_wait_ms), 0s, most_timeout);
  MemoryShare::Hold held(&memory_);
  Poll poll;
  for (const auto& asked : request.topics) {
    const Topic* topic = asked.name.empty() ? log_.topics().find(asked.id) : log_.topics().find(asked.name);
    for (const auto& each : asked.partitions)
      if (auto partition = topic ? log_.partition(*topic, each.partition) : nullptr) poll.watch(partition);
  }
  while (true) {
    const bool urgent = co_await collect(client, request, response, fetched, held);
    if (urgent || fetched.bytes >= static_cast<uint64_t>(std::max(request.min_bytes, 0))) break;
    if (!co_await with_deadline(deadline, poll.wait())) break;
  }
  sessions_.close(request, response);
  co_return response;
}

Task<ListOffsetsResponse> Broker::serve(Client& client, ListOffsetsRequest request, int16_t) {
  ListOffsetsResponse response;
  const Instant deadline = context().executor.now() + catch_up_limit;
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    for (const auto& each : asked.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      std::shared_ptr<Partition> partition;
      result.error = find_led(log_, client, Permission::read, log_.topics().find(asked.name), each.index,
                              each.current_leader_epoch, partition);
      if (result.error != Error::none) continue;
      const auto found = co_await offset_of(*partition, each.timestamp, deadline);
      if (!found) {
        result.error = found.error();
        continue;
      }
      result.offset = found->offset;
      result.timestamp = found->timestamp;
      result.leader_epoch = found->leader_epoch;
    }
  }
  co_return response;
}

Task<OffsetForLeaderEpochResponse> Broker::serve(Client& client, OffsetForLeaderEpochRequest request, int16_t) {
  OffsetForLeaderEpochResponse response;
  const Instant deadline = context().executor.now() + catch_up_limit;
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    for (const auto& each : asked.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      std::shared_ptr<Partition> partition;
      result.error = find_led(log_, client, Permission::read, log_.topics().find(asked.name), each.index,
                              each.current_leader_epoch, partition);
      if (result.error != Error::none) continue;
      // A new leader that has not applied everything would name too early an end, and consumers would go back.
      if (const auto ready = co_await partition->become_ready(deadline); !ready) {
        result.error = code_of(ready.error());
        continue;
      }
      const Partition::Found found = partition->end_of_epoch(each.leader_epoch);
      result.leader_epoch = found.leader_epoch;
      result.end_offset = found.offset;
    }
  }
  co_return response;
}

Task<InitProducerIdResponse> Broker::serve(Client&, InitProducerIdRequest request, int16_t) {
  InitProducerIdResponse response;
  if (request.transactional_id) {
    response.error = Error::unsupported_version;
    co_return response;
  }
  const auto producer = co_await log_.new_producer(context().executor.now() + least_timeout * 5);
  if (!producer) {
    response.error = error_of(producer.error());
    co_return response;
  }
  response.producer_id = *producer;
  response.producer_epoch = 0;
  co_return response;
}

Task<DeleteRecordsResponse> Broker::serve(Client& client, DeleteRecordsRequest request, int16_t) {
  DeleteRecordsResponse response;
  const Instant deadline = deadline_in(context().executor, request.timeout_ms);
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    for (const auto& each : asked.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      std::shared_ptr<Partition> partition;
      result.error =
          find_led(log_, client, Permission::drop, log_.topics().find(asked.name), each.index, no_epoch, partition);
      if (result.error != Error::none) continue;
      auto cut =
          co_await partition->cut(each.offset == -1 ? partition->end() : static_cast<uint64_t>(each.offset), deadline);
      if (cut)
        result.low_watermark = static_cast<int64_t>(partition->start());
      else
        result.error = code_of(cut.error());
    }
  }
  co_return response;
}

/// The replicas on this node.
Task<DescribeLogDirsResponse> Broker::serve(Client& client, DescribeLogDirsRequest request, int16_t) {
  DescribeLogDirsResponse response;
  auto& directory = response.directories.emplace_back();
  directory.path = messaging::partitions_folder;
  if (const auto room = co_await free_space(context().disk)) directory.usable_bytes = static_cast<int64_t>(*room);
  auto asked = distinct(request.topics.value_or(std::vector<TopicPartitions>()));
  if (!request.topics)
    for (const auto& [name, topic] : log_.topics().all())
      for (size_t i = 0; i < topic.partitions.size(); ++i) asked[name].insert(static_cast<int32_t>(i));
  for (const auto& [name, indexes] : asked) {
    if (!client.knows(name)) continue;
    DescribeLogDirsResponse::Topic answered{name, {}};
    for (const int32_t index : indexes) {
      const Topic* topic = log_.topics().find(name);
      const auto partition = topic ? log_.partition(*topic, index) : nullptr;
      if (partition == nullptr || !co_await partition->open_files()) continue;
      answered.partitions.push_back({index, static_cast<int64_t>(partition->stored_bytes())});
    }
    if (!answered.partitions.empty()) directory.topics.push_back(std::move(answered));
  }
  co_return response;
}

Task<DescribeProducersResponse> Broker::serve(Client& client, DescribeProducersRequest request, int16_t) {
  DescribeProducersResponse response;
  for (const auto& [name, indexes] : distinct(request.topics)) {
    auto& answered = response.topics.emplace_back();
    answered.name = name;
    for (const int32_t index : indexes) {
      auto& result = answered.partitions.emplace_back();
      result.index = index;
      std::shared_ptr<Partition> partition;
      result.error = find_led(log_, client, Permission::read, log_.topics().find(name), index, no_epoch, partition);
      if (result.error != Error::none) continue;
      for (const auto& each : partition->producers().latest())
        result.producers.push_back({each.producer, each.epoch, each.sequence});
    }
  }
  co_return response;
}

}  // namespace asterism::kafka
