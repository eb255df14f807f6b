// Requests about stored records: fetch, and where offsets are.
#include <algorithm>
#include <map>

#include "engine/runtime/io.h"
#include "engine/runtime/timeout.h"
#include "services/log/kafka/broker.h"
#include "services/log/kafka/error_codes.h"
#include "services/log/kafka/led_partition.h"
#include "services/log/kafka/named_partitions.h"
#include "services/log/kafka/poll.h"
#include "services/log/partitions/near_replica.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

using log::Partition;
using log::Topic;

namespace {

constexpr Duration catch_up_limit = 5s;
/// Between these, an answer takes half of the memory that the other connections leave.
constexpr uint64_t fetch_bytes_least = 1 << 20, fetch_bytes_most = 50 << 20;

/// The follower to which the leader sends a consumer; 0 where it serves the consumer itself. Only the leader says that
/// an offset is out of range.
NodeId refer_to(const Member& member, const Partition& partition, uint64_t offset, std::string_view client_rack) {
  if (client_rack.empty() || !member.local_groups.is_leader(partition.group())) return {};
  if (offset < partition.start() || offset > partition.end()) return {};
  return log::nearer_follower(member, partition.group(), client_rack);
}

Task<log::Answer<void>> fetch_stable(Partition& partition, uint64_t offset, uint64_t max_bytes,
                                     Partition::Fetched& into, FetchResponse::Partition& result) {
  auto aborted = co_await partition.fetch_isolated(offset, max_bytes, Partition::AtOpen::stop, into);
  if (!aborted) co_return log::refuse(aborted.error());
  result.aborted = std::move(*aborted);
  co_return log::Answer<void>();
}

/// Answers a request about partitions that this node leads. `serve` fills in the result for one of them, and yields its
/// error.
template <class Response, class Request, class Serve>
Task<Response> serve_led_partitions(log::PartitionedLog& log, const Client& client, Permission permission,
                                    Request request, Serve serve) {
  Response response;
  Slicer slicer;
  response.topics.reserve(request.topics.size());
  for (const auto& asked : request.topics) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.partitions.reserve(asked.partitions.size());
    answered.name = asked.name;
    for (const auto& each : asked.partitions) {
      co_await slicer.after_item();
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      int32_t epoch = no_epoch;
      if constexpr (requires { each.current_leader_epoch; }) epoch = each.current_leader_epoch;
      std::shared_ptr<Partition> partition;
      result.error = find_led(log, client, permission, log.topics().find(asked.name), each.index, epoch, partition);
      if (result.error == Error::none) result.error = co_await serve(*partition, each, result);
    }
  }
  co_return response;
}

/// The answer to ListOffsets for a time, or for one of the numbers below 0 that name a place.
Task<Error> list_offset(Partition& partition, int64_t timestamp, bool committed, Instant deadline,
                        ListOffsetsResponse::Partition& result) {
  if (timestamp < latest_tiered_timestamp) co_return Error::unsupported_version;
  if (const auto ready = co_await partition.become_ready(deadline); !ready) co_return code_of(ready.error());
  const auto end = [&] { return committed ? partition.stable_end() : partition.end(); };
  log::Answer<Partition::Found> found;
  if (timestamp >= 0) {
    found = co_await partition.find_time(timestamp, deadline);
  } else if (timestamp == max_timestamp) {
    found = co_await partition.find_latest_time(deadline);
  } else if (timestamp != latest_tiered_timestamp) {
    const uint64_t offset = timestamp == latest_timestamp ? end() : partition.start();
    found = Partition::Found{static_cast<int64_t>(offset), -1, partition.epoch_of(offset)};
  }
  if (!found) co_return code_of(found.error());
  const bool is_hidden = (timestamp >= 0 || timestamp == max_timestamp) && found->offset >= static_cast<int64_t>(end());
  if (is_hidden) found = Partition::Found();
  result.offset = found->offset;
  result.timestamp = found->timestamp;
  result.leader_epoch = found->leader_epoch;
  co_return Error::none;
}

}  // namespace

/// True where something must be said at once.
Task<bool> Broker::collect(const Client& client, const FetchRequest& request, FetchResponse& response,
                           Partition::Fetched& fetched, MemoryShare::Hold& held) {
  response.topics.clear();
  fetched = {};
  held.set(0);
  bool urgent = false;
  Slicer slicer;
  const auto bytes_asked = static_cast<uint64_t>(std::max(request.max_bytes, 0));
  response.topics.reserve(request.topics.size());
  for (const auto& asked : request.topics) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.partitions.reserve(asked.partitions.size());
    answered.name = asked.name;
    answered.id = asked.id;
    for (const auto& each : asked.partitions) {
      co_await slicer.after_item();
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
          const uint64_t bytes = std::min<uint64_t>(left, static_cast<uint64_t>(std::max(each.max_bytes, 0)));
          const auto got = co_await (request.isolation_level == read_committed
                                         ? fetch_stable(*partition, offset, bytes, fetched, result)
                                         : partition->fetch(offset, bytes, fetched));
          if (!got) result.error = partition->leads() ? code_of(got.error()) : Error::not_leader_or_follower;
          held.set(fetched.bytes);
        }
        // More would not fit, so waiting for the client's `min_bytes` is of no use.
        urgent |= fetched.bytes >= room / 2;
        result.records.shared.assign(fetched.batches.begin() + static_cast<ptrdiff_t>(before), fetched.batches.end());
        result.high_watermark = static_cast<int64_t>(partition->end());
        result.last_stable_offset = static_cast<int64_t>(partition->stable_end());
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
  Slicer slicer;
  for (const auto& asked : request.topics) {
    co_await slicer.after(1 + asked.partitions.size());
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
  const Instant deadline = context().executor.now() + catch_up_limit;
  const bool committed = request.isolation_level == read_committed;
  const auto list = [deadline, committed](Partition& partition, const auto& asked, auto& result) {
    return list_offset(partition, asked.timestamp, committed, deadline, result);
  };
  return serve_led_partitions<ListOffsetsResponse>(log_, client, Permission::read, std::move(request), list);
}

Task<OffsetForLeaderEpochResponse> Broker::serve(Client& client, OffsetForLeaderEpochRequest request, int16_t) {
  const Instant deadline = context().executor.now() + catch_up_limit;
  const auto find_end = [deadline](Partition& partition, const auto& asked, auto& result) -> Task<Error> {
    // A new leader that has not applied everything would name too early an end, and consumers would go back.
    if (const auto ready = co_await partition.become_ready(deadline); !ready) co_return code_of(ready.error());
    const Partition::Found found = partition.end_of_epoch(asked.leader_epoch);
    result.leader_epoch = found.leader_epoch;
    result.end_offset = found.offset;
    co_return Error::none;
  };
  return serve_led_partitions<OffsetForLeaderEpochResponse>(log_, client, Permission::read, std::move(request),
                                                            find_end);
}

Task<DeleteRecordsResponse> Broker::serve(Client& client, DeleteRecordsRequest request, int16_t) {
  const Instant deadline = deadline_in(context().executor, request.timeout_ms);
  const auto cut = [deadline](Partition& partition, const auto& asked, auto& result) -> Task<Error> {
    const uint64_t offset = asked.offset == -1 ? partition.end() : static_cast<uint64_t>(asked.offset);
    if (const auto done = co_await partition.cut(offset, deadline); !done) co_return code_of(done.error());
    result.low_watermark = static_cast<int64_t>(partition.start());
    co_return Error::none;
  };
  return serve_led_partitions<DeleteRecordsResponse>(log_, client, Permission::drop, std::move(request), cut);
}

/// The replicas on this node.
Task<DescribeLogDirsResponse> Broker::serve(Client& client, DescribeLogDirsRequest request, int16_t) {
  DescribeLogDirsResponse response;
  Slicer slicer;
  auto& directory = response.directories.emplace_back();
  directory.path = log::partitions_folder;
  if (const auto room = co_await free_space(context().disk)) directory.usable_bytes = static_cast<int64_t>(*room);
  for (const auto& [name, indexes] : co_await named_partitions(log_, std::move(request.topics))) {
    co_await slicer.after_item();
    if (!client.knows(name)) continue;
    DescribeLogDirsResponse::Topic answered{name, {}};
    for (const int32_t index : indexes) {
      co_await slicer.after_item();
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
  Slicer slicer;
  for (const auto& [name, indexes] : co_await named_partitions(log_, std::move(request.topics))) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.name = name;
    for (const int32_t index : indexes) {
      co_await slicer.after_item();
      auto& result = answered.partitions.emplace_back();
      result.index = index;
      std::shared_ptr<Partition> partition;
      // `kafka-transactions find-hanging` asks one broker about all its replicas.
      result.error = find_led(log_, client, Permission::read, log_.topics().find(name), index, no_epoch, partition,
                              Replicas::followers_too);
      if (result.error != Error::none) continue;
      result.compacted_end = static_cast<int64_t>(partition->compacted().end());
      for (const auto& each : partition->producers().latest())
        result.producers.push_back(
            {.id = each.producer,
             .epoch = each.epoch,
             .last_sequence = each.sequence,
             .last_timestamp = each.timestamp_ms,
             .transaction_start_offset = each.open_since ? static_cast<int64_t>(*each.open_since) : -1});
    }
  }
  co_return response;
}

}  // namespace asterism::kafka
