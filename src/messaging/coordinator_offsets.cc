// Offsets that consumers commit and ask for.
#include "messaging/coordinator.h"
#include "messaging/kafka/error_codes.h"
#include "runtime/timeout.h"

namespace asterism::messaging {

namespace {

constexpr Duration read_limit = 5s;

kafka::OffsetFetchResponse::Partition answer_with(GroupOffset offset) {
  return {.index = offset.partition,
          .offset = offset.offset,
          .leader_epoch = offset.leader_epoch,
          .metadata = std::move(offset.metadata)};
}

}  // namespace

Task<kafka::OffsetCommitResponse> Coordinator::commit(kafka::OffsetCommitRequest request) {
  LogError error = co_await become_ready(request.group_id);
  if (error == LogError::none) {
    if (auto found = live_.find(request.group_id); found != live_.end())
      error = found->second->group.check_commit(now(), request);
    else if (request.generation_id >= 0)
      error = LogError::wrong_generation;
  }
  size_t room_bytes = 0;
  if (error == LogError::none) {
    const Result<size_t> left = room_for_offsets(request.group_id);
    room_bytes = left.value_or(0);
    if (!left) error = LogError::coordinator_loading;
  }
  const auto accepted = kafka::code_of(LogError::none);
  kafka::OffsetCommitResponse response;
  GroupChange change{request.group_id, wall_ms(), false, {}, {}};
  size_t size = change.bytes();
  for (auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const Topic* topic = topics_.find(asked.name);
    for (auto& each : asked.partitions) {
      auto& result = answered.partitions.emplace_back();
      result.index = each.index;
      result.error = kafka::code_of(error);
      GroupOffset offset{{}, each.index, each.offset, each.leader_epoch, each.metadata.value_or(""), each.offset < 0};
      size += offset.bytes();
      if (error != LogError::none) continue;
      if (topic == nullptr || each.index < 0 || static_cast<size_t>(each.index) >= topic->partitions.size())
        result.error = kafka::code_of(LogError::unknown_partition);
      else if (offset.metadata.size() > metadata_bytes_max)
        result.error = kafka::code_of(LogError::offset_metadata_too_large);
      else if ((offset.negative && context_.member.cluster.level() < negative_offsets_level) || size > room_bytes)
        result.error = kafka::code_of(LogError::offset_rejected);
      if (result.error != accepted) continue;
      offset.topic = topic->id;
      change.offsets.push_back(std::move(offset));
    }
  }
  if (change.offsets.empty()) co_return response;
  error = co_await propose(std::move(change));
  for (auto& topic : response.topics)
    for (auto& each : topic.partitions)
      if (each.error == accepted) each.error = kafka::code_of(error);
  co_return response;
}

Task<kafka::OffsetFetchResponse::Group> Coordinator::offsets(kafka::OffsetFetchRequest::Group asked) {
  kafka::OffsetFetchResponse::Group response;
  response.id = asked.id;
  LogError error = co_await become_ready(asked.id);
  // One that was the leader must not answer with what was committed before its successor.
  if (error == LogError::none && !co_await with_timeout(read_limit, context_.member.host.read_barrier(group_)))
    error = LogError::not_coordinator;
  if (asked.topics)
    for (const auto& wanted : *asked.topics) {
      auto& answered = response.topics.emplace_back();
      answered.name = wanted.name;
      for (int32_t index : wanted.partitions) answered.partitions.emplace_back().index = index;
    }
  if (error == LogError::none) {
    const Status read = asked.topics ? read_named_offsets(response) : read_all_offsets(response);
    if (!read) error = LogError::coordinator_loading;
  }
  response.error = kafka::code_of(error);
  for (auto& topic : response.topics)
    for (auto& each : topic.partitions) each.error = response.error;
  co_return response;
}

size_t Coordinator::bytes_of(const kafka::OffsetFetchResponse::Group& answer) {
  const size_t overhead_bytes = GroupOffset().bytes();
  size_t bytes = 0;
  for (const auto& topic : answer.topics)
    for (const auto& each : topic.partitions) bytes += overhead_bytes + (each.metadata ? each.metadata->size() : 0);
  return bytes;
}

Status Coordinator::read_all_offsets(kafka::OffsetFetchResponse::Group& response) const {
  TRY(const auto group, find_stored(response.id));
  if (!group) return {};
  TRY(auto offsets, stored_.offsets(response.id));
  for (GroupOffset& offset : offsets) {
    const Topic* topic = topics_.find(offset.topic);
    if (topic == nullptr) continue;
    if (response.topics.empty() || response.topics.back().name != topic->name)
      response.topics.push_back({topic->name, {}});
    response.topics.back().partitions.push_back(answer_with(std::move(offset)));
  }
  return {};
}

/// Fills in the partitions that the response names.
Status Coordinator::read_named_offsets(kafka::OffsetFetchResponse::Group& response) const {
  TRY(const auto group, find_stored(response.id));
  if (!group) return {};
  for (auto& answered : response.topics) {
    const Topic* topic = topics_.find(answered.name);
    if (topic == nullptr) continue;
    for (auto& each : answered.partitions) {
      TRY(auto offset, stored_.offset(response.id, {topic->id, each.index}));
      if (offset) each = answer_with(std::move(*offset));
    }
  }
  return {};
}

Task<kafka::OffsetDeleteResponse> Coordinator::forget(kafka::OffsetDeleteRequest request) {
  kafka::OffsetDeleteResponse response;
  LogError group_error = co_await become_ready(request.group_id);
  const auto found = live_.find(request.group_id);
  const ConsumerGroup* members =
      found == live_.end() || !found->second->group.has_members() ? nullptr : &found->second->group;
  if (group_error == LogError::none && members == nullptr) {
    const auto stored = find_stored(request.group_id);
    if (!stored) group_error = LogError::coordinator_loading;
    if (stored && !stored->has_value()) group_error = LogError::unknown_group;
  }
  response.error = kafka::code_of(group_error);
  if (group_error != LogError::none) co_return response;
  GroupChange change{request.group_id, wall_ms(), false, {}, {}};
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const Topic* topic = topics_.find(asked.name);
    for (const auto& each : asked.partitions) {
      LogError error = LogError::none;
      if (topic == nullptr)
        error = LogError::unknown_partition;
      else if (members && members->subscribed(asked.name))
        error = LogError::topic_subscribed;
      else
        change.offsets.push_back({topic->id, each.index, -1, -1, {}});
      answered.partitions.push_back({each.index, kafka::code_of(error)});
    }
  }
  if (!change.offsets.empty()) response.error = kafka::code_of(co_await propose(std::move(change)));
  co_return response;
}

}  // namespace asterism::messaging
