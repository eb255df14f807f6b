// Requests about consumer groups and share groups. Each goes to the coordinator of its group, where this node has it.
#include <algorithm>
#include <iterator>

#include "engine/base/ascii.h"
#include "engine/runtime/in_parallel.h"
#include "services/log/kafka/broker.h"
#include "services/log/kafka/commit_offsets.h"
#include "services/log/kafka/error_codes.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

using log::Coordinator;
using log::LogError;

namespace {

constexpr Duration find_timeout = 5s;
constexpr int16_t many_leave_version = 3, member_epochs_commit_version = 9;
/// Once an OffsetFetch has read so much, its further groups get an error after which clients ask for them again.
constexpr size_t fetched_offset_bytes_max = 256 << 20;

template <class Response>
Response refused(Error error) {
  Response response;
  response.error = error;
  return response;
}

/// The group's coordinator, if this node has it and the client has the permission on the group.
std::expected<std::shared_ptr<Coordinator>, Error> coordinator_for(log::PartitionedLog& log, const Client& client,
                                                                   Permission permission, std::string_view group) {
  if (!client.may_in_group(permission, group)) return std::unexpected(Error::group_authorization_failed);
  std::shared_ptr<Coordinator> coordinator = log.coordinator(group);
  if (!coordinator) return std::unexpected(Error::not_coordinator);
  return coordinator;
}

bool contains(const std::vector<std::string>& wanted, std::string_view text) {
  return wanted.empty() ||
         std::ranges::any_of(wanted, [&](const std::string& each) { return equals_folded(each, text); });
}

/// The client must outlive it.
log::TopicVisibility visibility_for(const Client& client) { return std::bind_front(&Client::knows, &client); }

log::ConsumerGroup::Joining joiner(const Client& client, const std::optional<std::string>& instance, int16_t version,
                                   Random& random) {
  const Uuid unique{random.next(), random.next()};
  log::ConsumerGroup::Joining by;
  by.version = version;
  by.new_id = fmt::format("{}-{}", instance.value_or(client.id), unique.to_string());
  by.client_id = client.id;
  by.client_host = fmt::format("/{}", client.address.host);
  by.may_see = visibility_for(client);
  return by;
}

int32_t operations_on_group(const Client& client, std::string_view id) {
  int32_t operations = operation::describe;
  if (client.may_in_group(Permission::read, id)) operations |= operation::read;
  if (client.may_in_group(Permission::drop, id)) operations |= operation::drop;
  return operations;
}

/// The answer to a commit or deletion of the topic's offsets that is refused as a whole.
OffsetCommitResponse::Topic refused_topic(const auto& topic, Error error) {
  OffsetCommitResponse::Topic answered{topic.name, {}};
  for (const auto& each : topic.partitions) answered.partitions.push_back({each.index, error});
  return answered;
}

Task<void> add_outcomes(const log::OffsetsAnswer& answer, std::vector<OffsetCommitResponse::Topic>& to) {
  Slicer slicer;
  for (const log::TopicOffsets& topic : answer.topics) {
    co_await slicer.after_item();
    to.push_back({topic.name, {}});
    to.back().partitions.reserve(topic.partitions.size());
    for (const auto& each : topic.partitions) {
      co_await slicer.after(1);
      to.back().partitions.push_back({each.index, code_of(each.error)});
    }
  }
}

OffsetFetchResponse::Topic unfetched_topic(const OffsetFetchRequest::Topic& topic, Error error) {
  OffsetFetchResponse::Topic answered{topic.name, {}};
  for (const int32_t index : topic.partitions) answered.partitions.push_back({.index = index, .error = error});
  return answered;
}

OffsetFetchResponse::Group unfetched_group(const OffsetFetchRequest::Group& asked, Error error) {
  OffsetFetchResponse::Group answered{asked.id, {}, error};
  // The first versions have no error but those of partitions.
  if (asked.topics)
    for (const auto& topic : *asked.topics) answered.topics.push_back(unfetched_topic(topic, error));
  return answered;
}

/// Adds to `fetched_bytes` what it has read.
Task<OffsetFetchResponse::Group> fetch_offsets(Coordinator& coordinator, const Client& client,
                                               OffsetFetchRequest::Group asked, bool stable, size_t& fetched_bytes) {
  OffsetFetchResponse::Group answered{asked.id, {}, Error::none};
  log::OffsetsRequest request{
      .group_id = asked.id, .member_id = asked.member_id.value_or(""), .member_epoch = asked.member_epoch};
  Slicer slicer;
  if (asked.topics) {
    request.topics.emplace();
    std::map<std::string_view, std::set<int32_t>> seen;
    for (const auto& topic : *asked.topics) {
      co_await slicer.after_item();
      if (!client.knows(topic.name)) {
        answered.topics.push_back(unfetched_topic(topic, Error::topic_authorization_failed));
        continue;
      }
      request.topics->push_back({topic.name, {}});
      std::set<int32_t>& known = seen[topic.name];
      request.topics->back().partitions.reserve(topic.partitions.size());
      for (const int32_t index : topic.partitions) {
        co_await slicer.after_item();
        if (known.insert(index).second) request.topics->back().partitions.push_back({.index = index});
      }
    }
    for (auto& [name, known] : seen)
      for (; !known.empty(); co_await slicer.after_item()) known.erase(known.begin());
  }
  log::OffsetsAnswer found = co_await coordinator.offsets(std::move(request), stable);
  fetched_bytes += Coordinator::bytes_of(found);
  answered.error = code_of(found.error);
  for (log::TopicOffsets& topic : found.topics) {
    if (!client.knows(topic.name)) continue;
    answered.topics.push_back({topic.name, {}});
    answered.topics.back().partitions.reserve(topic.partitions.size());
    for (auto& each : topic.partitions) {
      co_await slicer.after(1);
      answered.topics.back().partitions.push_back(
          {each.index, each.offset, each.leader_epoch, std::move(each.metadata), code_of(each.error)});
    }
  }
  co_return answered;
}

log::MemberHeartbeat heartbeat_of(ConsumerGroupHeartbeatRequest request) {
  log::MemberHeartbeat heartbeat{.group_id = std::move(request.group_id),
                                 .member_id = std::move(request.member_id),
                                 .member_epoch = request.member_epoch,
                                 .instance_id = std::move(request.instance_id),
                                 .rack_id = std::move(request.rack_id),
                                 .rebalance_timeout_ms = request.rebalance_timeout_ms,
                                 .topics = std::move(request.subscribed_topic_names),
                                 .pattern = std::move(request.subscribed_topic_regex),
                                 .assignor = std::move(request.server_assignor)};
  if (!request.topic_partitions) return heartbeat;
  heartbeat.owned.emplace();
  for (const auto& topic : *request.topic_partitions)
    for (const int32_t index : topic.partitions) heartbeat.owned->push_back({topic.id, index});
  return heartbeat;
}

ConsumerGroupHeartbeatResponse response_of(const log::MemberAnswer& answer) {
  ConsumerGroupHeartbeatResponse response;
  response.error = code_of(answer.error);
  if (!answer.reason.empty()) response.error_message = answer.reason;
  if (!answer.member_id.empty()) response.member_id = answer.member_id;
  response.member_epoch = answer.member_epoch;
  response.heartbeat_interval_ms = answer.interval_ms;
  if (!answer.assignment) return response;
  auto& topics = response.assignment.emplace().topics;
  for (const log::GroupPartition& partition : *answer.assignment) {
    if (topics.empty() || topics.back().id != partition.topic) topics.push_back({partition.topic, {}});
    topics.back().partitions.push_back(partition.index);
  }
  return response;
}

ConsumerGroupDescribeResponse::Member described_member(const log::GroupDescription::Member& member) {
  ConsumerGroupDescribeResponse::Member described;
  described.member_id = member.member_id;
  described.instance_id = member.group_instance_id;
  described.rack_id = member.rack;
  described.member_epoch = member.epoch;
  described.client_id = member.client_id;
  described.client_host = member.client_host;
  described.subscribed_topic_names = member.topics;
  if (!member.pattern.empty()) described.subscribed_topic_regex = member.pattern;
  for (const auto& topic : member.assigned)
    described.assignment.topics.push_back({topic.id, topic.name, topic.indexes});
  for (const auto& topic : member.target)
    described.target_assignment.topics.push_back({topic.id, topic.name, topic.indexes});
  described.member_type = member.is_classic ? described.classic_type : described.consumer_type;
  return described;
}

Uuid id_of_topic(const log::PartitionedLog& log, const std::string& name) {
  const log::Topic* topic = log.topics().find(name);
  return topic == nullptr ? Uuid() : topic->id;
}

/// The lag stays unknown unless the partition's leader answers.
Task<void> add_share_lag(log::ShareStore& store, Uuid topic_id, const log::PartitionOffset& stored,
                         DescribeShareGroupOffsetsResponse::Partition& answered, Instant deadline) {
  const log::Topic* topic = store.log().topics().find(topic_id);
  if (topic == nullptr || static_cast<size_t>(stored.index) >= topic->partitions.size()) co_return;
  const auto bounds = co_await store.bounds_of(topic->partitions[static_cast<size_t>(stored.index)], deadline);
  if (!bounds) co_return;
  const log::SharePartition state(static_cast<uint64_t>(stored.offset), stored.metadata);
  answered.start_offset = std::max(stored.offset, static_cast<int64_t>(bounds->start));
  answered.lag = static_cast<int64_t>(state.lag(bounds->start, bounds->end));
}

/// Adds to `fetched_bytes` what it has read.
Task<void> describe_share_offsets(log::ShareStore& store, Coordinator& coordinator, const Client& client,
                                  DescribeShareGroupOffsetsRequest::Group asked,
                                  DescribeShareGroupOffsetsResponse::Group& answered, size_t& fetched_bytes,
                                  Instant deadline) {
  log::OffsetsRequest request{.group_id = asked.id, .is_share = true};
  Slicer slicer;
  if (asked.topics) {
    co_await drop_repeats(*asked.topics, &TopicPartitions::name);
    request.topics.emplace();
    for (TopicPartitions& topic : *asked.topics) {
      co_await drop_repeats(topic.partitions, std::identity());
      co_await slicer.after(1 + topic.partitions.size());
      request.topics->push_back({topic.name, {}});
      for (const int32_t index : topic.partitions) request.topics->back().partitions.push_back({.index = index});
    }
  }
  const log::OffsetsAnswer found = co_await coordinator.offsets(std::move(request));
  fetched_bytes += Coordinator::bytes_of(found);
  answered.error = code_of(found.error);
  if (found.error != LogError::none) co_return;
  std::vector<std::function<Task<void>()>> lags;
  answered.topics.reserve(found.topics.size());  // `lags` refer to the elements
  for (const log::TopicOffsets& topic : found.topics) {
    co_await slicer.after(1 + topic.partitions.size());
    const bool is_visible = client.knows(topic.name);
    if (!is_visible && !asked.topics) continue;
    const Uuid id = is_visible ? id_of_topic(store.log(), topic.name) : Uuid();
    answered.topics.push_back({topic.name, id});
    answered.topics.back().partitions.reserve(topic.partitions.size());
    for (const log::PartitionOffset& each : topic.partitions) {
      auto& partition = answered.topics.back().partitions.emplace_back();
      partition.index = each.index;
      if (!is_visible) partition.error = Error::topic_authorization_failed;
      if (!is_visible || each.offset < 0) continue;
      partition.start_offset = each.offset;
      lags.push_back([&, id] { return add_share_lag(store, id, each, partition, deadline); });
    }
  }
  co_await in_parallel(lags.size(), log::shares_at_once, [&](size_t i) { return lags[i](); });
}

/// Answers a request that describes groups. `show` copies a description into the response's entry, and returns false
/// if the request is not for that kind of group.
template <class Response, class Request>
Task<Response> describe_groups(log::PartitionedLog& log, const Client& client, Request request,
                               bool (*show)(log::GroupDescription, typename Response::Group&)) {
  Response response;
  co_await drop_repeats(request.groups, std::identity());
  response.groups.reserve(request.groups.size());
  Slicer slicer;
  for (const std::string& id : request.groups) {
    co_await slicer.after_item();
    auto& group = response.groups.emplace_back();
    group.id = id;
    const auto coordinator = coordinator_for(log, client, Permission::describe, id);
    if (!coordinator) {
      group.error = coordinator.error();
      continue;
    }
    log::GroupDescription found = co_await (*coordinator)->describe(id, visibility_for(client));
    group.error = code_of(found.error);
    if (show(std::move(found), group) && request.include_authorized_operations)
      group.authorized_operations = operations_on_group(client, id);
  }
  co_return response;
}

bool show_as_classic_group(log::GroupDescription found, DescribeGroupsResponse::Group& group) {
  if (found.is_share) {
    group.state = "Dead";  // as in Kafka
    group.protocol_type = log::share_group_type;
    return false;
  }
  // Clients of this request know only the states of classic groups.
  group.state = found.state == log::reconciling_state ? "CompletingRebalance" : found.state;
  group.protocol_type = std::move(found.protocol_type);
  group.protocol = std::move(found.protocol);
  for (auto& each : found.members)
    group.members.push_back({each.member_id, each.group_instance_id, each.client_id, each.client_host,
                             std::move(each.metadata), std::move(each.assignment)});
  return true;
}

bool show_as_consumer_group(log::GroupDescription found, ConsumerGroupDescribeResponse::Group& group) {
  if (found.error != LogError::none) return false;
  if (!found.epoch || found.is_share) {
    // Clients then ask DescribeGroups.
    set_error(group, Error::group_id_not_found, "The group does not exist, or is a classic group or a share group.");
    return false;
  }
  group.state = found.state;
  group.group_epoch = group.assignment_epoch = *found.epoch;
  group.assignor_name = found.protocol;
  for (const auto& member : found.members) group.members.push_back(described_member(member));
  return true;
}

bool show_as_share_group(log::GroupDescription found, ShareGroupDescribeResponse::Group& group) {
  if (found.error != LogError::none) return false;
  if (!found.is_share) {
    set_error(group, Error::group_id_not_found, "The group does not exist, or is a consumer group.");
    return false;
  }
  group.state = found.state;
  group.group_epoch = group.assignment_epoch = *found.epoch;
  group.assignor_name = found.protocol;
  for (const auto& each : found.members) {
    group.members.push_back({each.member_id, each.rack, each.epoch, each.client_id, each.client_host, each.topics});
    for (const auto& topic : each.assigned)
      group.members.back().assignment.topics.push_back({topic.id, topic.name, topic.indexes});
  }
  return true;
}

}  // namespace

// Members.

Task<ConsumerGroupHeartbeatResponse> Broker::serve(Client& client, ConsumerGroupHeartbeatRequest request,
                                                   int16_t version) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<ConsumerGroupHeartbeatResponse>(coordinator.error());
  if (request.subscribed_topic_names && !std::ranges::all_of(*request.subscribed_topic_names, visibility_for(client)))
    co_return refused<ConsumerGroupHeartbeatResponse>(Error::topic_authorization_failed);
  auto by = joiner(client, request.instance_id, version, context().random);
  log::MemberHeartbeat heartbeat = heartbeat_of(std::move(request));
  heartbeat.settings = log::GroupSettings::of(log_.topics().settings_of_group(heartbeat.group_id));
  co_return response_of(co_await (*coordinator)->heartbeat(std::move(heartbeat), std::move(by)));
}

Task<JoinGroupResponse> Broker::serve(Client& client, JoinGroupRequest request, int16_t version) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<JoinGroupResponse>(coordinator.error());
  auto by = joiner(client, request.group_instance_id, version, context().random);
  log::JoinAnswer answer = co_await (*coordinator)->join(std::move(request), std::move(by));
  JoinGroupResponse response;
  response.error = code_of(answer.error);
  response.generation_id = answer.generation_id;
  response.protocol_type = std::move(answer.protocol_type);
  response.protocol_name = std::move(answer.protocol_name);
  response.leader = std::move(answer.leader);
  response.skip_assignment = answer.skip_assignment;
  response.member_id = std::move(answer.member_id);
  for (auto& each : answer.members)
    response.members.push_back({each.member_id, each.group_instance_id, std::move(each.metadata)});
  co_return response;
}

Task<SyncGroupResponse> Broker::serve(Client& client, SyncGroupRequest request, int16_t) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<SyncGroupResponse>(coordinator.error());
  log::SyncAnswer answer = co_await (*coordinator)->sync(std::move(request));
  co_return SyncGroupResponse{.error = code_of(answer.error),
                              .protocol_type = std::move(answer.protocol_type),
                              .protocol_name = std::move(answer.protocol_name),
                              .assignment = std::move(answer.assignment)};
}

Task<HeartbeatResponse> Broker::serve(Client& client, HeartbeatRequest request, int16_t) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<HeartbeatResponse>(coordinator.error());
  co_return HeartbeatResponse{.error = code_of(co_await (*coordinator)->heartbeat(std::move(request)))};
}

Task<LeaveGroupResponse> Broker::serve(Client& client, LeaveGroupRequest request, int16_t version) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<LeaveGroupResponse>(coordinator.error());
  std::vector<log::LeavingMember> leaving;
  for (const auto& each : request.members) leaving.push_back({each.member_id, each.group_instance_id});
  const auto outcomes = co_await (*coordinator)->leave(request.group_id, std::move(leaving));
  if (!outcomes) co_return refused<LeaveGroupResponse>(code_of(outcomes.error()));
  LeaveGroupResponse response;
  for (size_t i = 0; i < outcomes->size(); ++i)
    response.members.push_back(
        {request.members[i].member_id, request.members[i].group_instance_id, code_of((*outcomes)[i])});
  if (version < many_leave_version && !response.members.empty()) response.error = response.members[0].error;
  co_return response;
}

// Offsets.

Task<OffsetCommitResponse> commit_offsets(log::PartitionedLog& log, const Client& client, OffsetCommitRequest request,
                                          const Coordinator::InTransaction* in, bool knows_member_epochs) {
  const auto coordinator = coordinator_for(log, client, Permission::read, request.group_id);
  OffsetCommitResponse response;
  log::CommitRequest commit{
      {request.group_id, request.generation_id, request.member_id, request.group_instance_id}, {}, knows_member_epochs};
  for (OffsetCommitRequest::Topic& topic : request.topics) {
    if (!coordinator || !client.may(Permission::read, topic.name)) {
      response.topics.push_back(
          refused_topic(topic, coordinator ? Error::topic_authorization_failed : coordinator.error()));
      continue;
    }
    commit.topics.push_back({std::move(topic.name), std::move(topic.partitions)});
  }
  if (commit.topics.empty()) co_return response;
  const log::OffsetsAnswer answer = co_await (*coordinator)->commit(std::move(commit), in);
  co_await add_outcomes(answer, response.topics);
  co_return response;
}

Task<OffsetCommitResponse> Broker::serve(Client& client, OffsetCommitRequest request, int16_t version) {
  return commit_offsets(log_, client, std::move(request), nullptr, version >= member_epochs_commit_version);
}

Task<OffsetFetchResponse> Broker::serve(Client& client, OffsetFetchRequest request, int16_t) {
  OffsetFetchResponse response;
  co_await drop_repeats(request.groups, &OffsetFetchRequest::Group::id);
  size_t fetched_bytes = 0;
  Slicer slicer;
  for (auto& asked : request.groups) {
    co_await slicer.after_item();
    const auto coordinator = coordinator_for(log_, client, Permission::describe, asked.id);
    if (!coordinator)
      response.groups.push_back(unfetched_group(asked, coordinator.error()));
    else if (fetched_bytes >= fetched_offset_bytes_max)
      response.groups.push_back(unfetched_group(asked, Error::coordinator_load_in_progress));
    else
      response.groups.push_back(
          co_await fetch_offsets(**coordinator, client, std::move(asked), request.require_stable, fetched_bytes));
  }
  co_return response;
}

Task<OffsetDeleteResponse> Broker::serve(Client& client, OffsetDeleteRequest request, int16_t) {
  const auto coordinator = coordinator_for(log_, client, Permission::drop, request.group_id);
  if (!coordinator) co_return refused<OffsetDeleteResponse>(coordinator.error());
  OffsetDeleteResponse response;
  std::vector<log::TopicOffsets> topics;
  for (const OffsetDeleteRequest::Topic& topic : request.topics) {
    if (!client.knows(topic.name)) {
      response.topics.push_back(refused_topic(topic, Error::topic_authorization_failed));
      continue;
    }
    topics.push_back({topic.name, {}});
    for (const auto& each : topic.partitions) topics.back().partitions.push_back({.index = each.index});
  }
  const log::OffsetsAnswer answer = co_await (*coordinator)->forget(request.group_id, std::move(topics));
  response.error = code_of(answer.error);
  co_await add_outcomes(answer, response.topics);
  co_return response;
}

// For people.

Task<DescribeGroupsResponse> Broker::serve(Client& client, DescribeGroupsRequest request, int16_t) {
  return describe_groups<DescribeGroupsResponse>(log_, client, std::move(request), show_as_classic_group);
}

Task<ConsumerGroupDescribeResponse> Broker::serve(Client& client, ConsumerGroupDescribeRequest request, int16_t) {
  return describe_groups<ConsumerGroupDescribeResponse>(log_, client, std::move(request), show_as_consumer_group);
}

/// Clients ask every node: each names the groups that it coordinates.
Task<ListGroupsResponse> Broker::serve(Client& client, ListGroupsRequest request, int16_t) {
  // During an election no node would name the groups of that coordinator.
  if (!co_await log_.wait_for_coordinators(context().executor.now() + find_timeout))
    co_return refused<ListGroupsResponse>(Error::coordinator_not_available);
  ListGroupsResponse response;
  std::vector<log::ListedGroup> found;
  for (const auto& coordinator : log_.coordinators())
    if (coordinator->leads())
      if (const Error error = code_of(co_await coordinator->list(found)); error != Error::none) response.error = error;
  for (auto& group : found) {
    const bool is_wanted = contains(request.states, group.state) && contains(request.types, group.type);
    if (is_wanted && client.may_in_group(Permission::describe, group.id))
      response.groups.push_back({std::move(group.id), group.protocol_type, group.state, group.type});
  }
  co_return response;
}

Task<DeleteGroupsResponse> Broker::serve(Client& client, DeleteGroupsRequest request, int16_t) {
  DeleteGroupsResponse response;
  response.groups.reserve(request.groups.size());
  Slicer slicer;
  for (const std::string& id : request.groups) {
    co_await slicer.after_item();
    const auto coordinator = coordinator_for(log_, client, Permission::drop, id);
    response.groups.push_back({id, coordinator ? code_of(co_await (*coordinator)->erase(id)) : coordinator.error()});
  }
  co_return response;
}

// Share groups.

Task<ShareGroupHeartbeatResponse> Broker::serve(Client& client, ShareGroupHeartbeatRequest request, int16_t version) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<ShareGroupHeartbeatResponse>(coordinator.error());
  if (request.subscribed_topic_names && !std::ranges::all_of(*request.subscribed_topic_names, visibility_for(client)))
    co_return refused<ShareGroupHeartbeatResponse>(Error::topic_authorization_failed);
  log::MemberHeartbeat heartbeat{
      .group_id = request.group_id,
      .member_id = std::move(request.member_id),
      .member_epoch = request.member_epoch,
      .rack_id = std::move(request.rack_id),
      .topics = std::move(request.subscribed_topic_names),
      .settings = log::ShareSettings::of(log_.topics().settings_of_group(request.group_id)).members,
      .is_share = true};
  auto by = joiner(client, std::nullopt, version, context().random);
  co_return ShareGroupHeartbeatResponse{
      response_of(co_await (*coordinator)->heartbeat(std::move(heartbeat), std::move(by)))};
}

Task<ShareGroupDescribeResponse> Broker::serve(Client& client, ShareGroupDescribeRequest request, int16_t) {
  return describe_groups<ShareGroupDescribeResponse>(log_, client, std::move(request), show_as_share_group);
}

Task<DescribeShareGroupOffsetsResponse> Broker::serve(Client& client, DescribeShareGroupOffsetsRequest request,
                                                      int16_t) {
  DescribeShareGroupOffsetsResponse response;
  co_await drop_repeats(request.groups, &DescribeShareGroupOffsetsRequest::Group::id);
  const Instant deadline = context().executor.now() + find_timeout;
  size_t fetched_bytes = 0;
  Slicer slicer;
  for (auto& asked : request.groups) {
    co_await slicer.after_item();
    auto& answered = response.groups.emplace_back();
    answered.id = asked.id;
    const auto coordinator = coordinator_for(log_, client, Permission::describe, asked.id);
    if (!coordinator)
      answered.error = coordinator.error();
    else if (fetched_bytes >= fetched_offset_bytes_max)
      answered.error = Error::coordinator_load_in_progress;
    else
      co_await describe_share_offsets(shares_.store(), **coordinator, client, std::move(asked), answered, fetched_bytes,
                                      deadline);
  }
  co_return response;
}

Task<AlterShareGroupOffsetsResponse> Broker::serve(Client& client, AlterShareGroupOffsetsRequest request, int16_t) {
  const auto coordinator = coordinator_for(log_, client, Permission::read, request.group_id);
  if (!coordinator) co_return refused<AlterShareGroupOffsetsResponse>(coordinator.error());
  AlterShareGroupOffsetsResponse response;
  log::CommitRequest commit;
  commit.group_id = request.group_id;
  commit.is_share = true;
  Slicer slicer;
  for (const auto& topic : request.topics) {
    co_await slicer.after(1 + topic.partitions.size());
    if (client.may(Permission::read, topic.name)) {
      commit.topics.push_back({topic.name, {}});
      for (const auto& each : topic.partitions)
        commit.topics.back().partitions.push_back({each.index, each.start_offset});
      continue;
    }
    response.topics.push_back({topic.name});
    for (const auto& each : topic.partitions)
      response.topics.back().partitions.push_back({each.index, Error::topic_authorization_failed});
  }
  const log::OffsetsAnswer answer = co_await (*coordinator)->commit(std::move(commit));
  for (const log::TopicOffsets& topic : answer.topics) {
    co_await slicer.after(1 + topic.partitions.size());
    response.topics.push_back({topic.name, id_of_topic(log_, topic.name)});
    for (const auto& each : topic.partitions) {
      const bool is_of_group = each.error != LogError::none && each.error != LogError::unknown_partition &&
                               each.error != LogError::offset_rejected;
      // Clients look for another coordinator only after an error of the whole request.
      if (is_of_group) co_return refused<AlterShareGroupOffsetsResponse>(code_of(each.error));
      response.topics.back().partitions.push_back({each.index, code_of(each.error)});
    }
  }
  co_return response;
}

Task<DeleteShareGroupOffsetsResponse> Broker::serve(Client& client, DeleteShareGroupOffsetsRequest request, int16_t) {
  const auto coordinator = coordinator_for(log_, client, Permission::drop, request.group_id);
  if (!coordinator) co_return refused<DeleteShareGroupOffsetsResponse>(coordinator.error());
  DeleteShareGroupOffsetsResponse response;
  co_await drop_repeats(request.topics, &DeleteShareGroupOffsetsRequest::Topic::name);
  std::vector<log::TopicOffsets> topics;
  Slicer slicer;
  for (const auto& asked : request.topics) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const log::Topic* topic = log_.topics().find(asked.name);
    if (topic == nullptr) answered.error = Error::unknown_topic_or_partition;
    if (!client.may(Permission::read, asked.name)) answered.error = Error::topic_authorization_failed;
    if (answered.error != Error::none) continue;
    answered.id = topic->id;
    topics.push_back({asked.name, {}});
    for (int32_t index = 0; index < std::ssize(topic->partitions); ++index) topics.back().partitions.push_back({index});
  }
  const log::OffsetsAnswer answer = co_await (*coordinator)->forget(request.group_id, std::move(topics), true);
  co_return answer.error == LogError::none ? std::move(response)
                                           : refused<DeleteShareGroupOffsetsResponse>(code_of(answer.error));
}

}  // namespace asterism::kafka
