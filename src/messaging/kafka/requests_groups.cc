// Requests about consumer groups. Each goes to the coordinator of its group, where this node has it.
#include <algorithm>
#include <iterator>

#include "messaging/kafka/broker.h"
#include "messaging/kafka/error_codes.h"
#include "messaging/partitioned_log.h"

namespace asterism::kafka {

using messaging::Coordinator;

namespace {

constexpr Duration find_timeout = 5s;
constexpr int16_t many_leave_version = 3;
/// Once an OffsetFetch has read so much, its further groups get an error after which clients ask for them again.
constexpr size_t fetched_offset_bytes_max = 256 << 20;

template <class Response>
Response refused(Error error) {
  Response response;
  response.error = error;
  return response;
}

template <class Response>
Response not_coordinator() {
  return refused<Response>(Error::not_coordinator);
}

bool contains(const std::vector<std::string>& wanted, std::string_view text) {
  return wanted.empty() || std::ranges::any_of(wanted, [&](const std::string& each) {
           return std::ranges::equal(each, text, [](char a, char b) { return std::tolower(a) == std::tolower(b); });
         });
}

}  // namespace

// Members.

Task<JoinGroupResponse> Broker::serve(Client& client, JoinGroupRequest request, int16_t version) {
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<JoinGroupResponse>();
  const std::string& name = request.group_instance_id ? *request.group_instance_id : client.id;
  const messaging::Uuid unique{context().random.next(), context().random.next()};
  messaging::ConsumerGroup::Joining by;
  by.version = version;
  by.new_id = fmt::format("{}-{}", name, unique.to_string());
  by.client_id = client.id;
  by.client_host = fmt::format("/{}", client.address.host);
  co_return co_await coordinator->join(std::move(request), std::move(by));
}

Task<SyncGroupResponse> Broker::serve(Client&, SyncGroupRequest request, int16_t) {
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<SyncGroupResponse>();
  co_return co_await coordinator->sync(std::move(request));
}

Task<HeartbeatResponse> Broker::serve(Client&, HeartbeatRequest request, int16_t) {
  HeartbeatResponse response;
  const auto coordinator = log_.coordinator(request.group_id);
  response.error = coordinator ? code_of(co_await coordinator->heartbeat(std::move(request))) : Error::not_coordinator;
  co_return response;
}

Task<LeaveGroupResponse> Broker::serve(Client&, LeaveGroupRequest request, int16_t version) {
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<LeaveGroupResponse>();
  auto response = co_await coordinator->leave(std::move(request));
  if (version < many_leave_version && !response.members.empty()) response.error = response.members[0].error;
  co_return response;
}

// Offsets.

Task<OffsetCommitResponse> Broker::serve(Client& client, OffsetCommitRequest request, int16_t) {
  OffsetCommitResponse response;
  const auto refuse = [&](const OffsetCommitRequest::Topic& topic, Error error) {
    auto& answered = response.topics.emplace_back();
    answered.name = topic.name;
    for (const auto& each : topic.partitions) answered.partitions.push_back({each.index, error});
  };
  const auto coordinator = log_.coordinator(request.group_id);
  std::erase_if(request.topics, [&](const OffsetCommitRequest::Topic& topic) {
    const bool may = client.may(Permission::read, topic.name);
    if (!coordinator || !may) refuse(topic, coordinator ? Error::topic_authorization_failed : Error::not_coordinator);
    return !may;
  });
  if (!coordinator || request.topics.empty()) co_return response;
  auto committed = co_await coordinator->commit(std::move(request));
  std::ranges::move(response.topics, std::back_inserter(committed.topics));
  co_return committed;
}

Task<OffsetFetchResponse> Broker::serve(Client&, OffsetFetchRequest request, int16_t) {
  OffsetFetchResponse response;
  drop_repeats(request.groups, &OffsetFetchRequest::Group::id);
  size_t fetched_bytes = 0;
  for (auto& asked : request.groups) {
    if (asked.topics) {
      std::map<std::string_view, std::set<int32_t>> seen;
      for (auto& topic : *asked.topics)
        std::erase_if(topic.partitions,
                      [&known = seen[topic.name]](int32_t index) { return !known.insert(index).second; });
    }
    const auto coordinator = log_.coordinator(asked.id);
    if (coordinator && fetched_bytes < fetched_offset_bytes_max) {
      response.groups.push_back(co_await coordinator->offsets(std::move(asked), request.require_stable));
      fetched_bytes += Coordinator::bytes_of(response.groups.back());
      continue;
    }
    auto& answered = response.groups.emplace_back();
    answered.id = asked.id;
    answered.error = coordinator ? Error::coordinator_load_in_progress : Error::not_coordinator;
    if (!asked.topics) continue;
    // The first versions have no error but those of partitions.
    for (const auto& topic : *asked.topics) {
      auto& named = answered.topics.emplace_back();
      named.name = topic.name;
      for (int32_t index : topic.partitions) named.partitions.push_back({index, -1, -1, "", answered.error});
    }
  }
  co_return response;
}

Task<OffsetDeleteResponse> Broker::serve(Client& client, OffsetDeleteRequest request, int16_t) {
  if (!client.may_in_group(Permission::drop, request.group_id))
    co_return refused<OffsetDeleteResponse>(Error::group_authorization_failed);
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<OffsetDeleteResponse>();
  co_return co_await coordinator->forget(std::move(request));
}

// For people.

Task<DescribeGroupsResponse> Broker::serve(Client& client, DescribeGroupsRequest request, int16_t) {
  DescribeGroupsResponse response;
  drop_repeats(request.groups, std::identity());
  for (const std::string& id : request.groups) {
    if (const auto coordinator = log_.coordinator(id)) {
      response.groups.push_back(co_await coordinator->describe(id));
      if (request.include_authorized_operations)
        response.groups.back().authorized_operations =
            operation::read | operation::describe | (client.may_in_group(Permission::drop, id) ? operation::drop : 0);
      continue;
    }
    response.groups.push_back(not_coordinator<DescribeGroupsResponse::Group>());
    response.groups.back().id = id;
  }
  co_return response;
}

/// Clients ask every node: each names the groups that it coordinates.
Task<ListGroupsResponse> Broker::serve(Client&, ListGroupsRequest request, int16_t) {
  // During an election no node would name the groups of that coordinator.
  if (!co_await log_.wait_for_coordinators(context().executor.now() + find_timeout))
    co_return refused<ListGroupsResponse>(Error::coordinator_not_available);
  ListGroupsResponse response;
  std::vector<ListGroupsResponse::Group> found;
  for (const auto& coordinator : log_.coordinators())
    if (coordinator->leads())
      if (const Error error = code_of(co_await coordinator->list(found)); error != Error::none) response.error = error;
  for (auto& group : found)
    if (contains(request.states, group.state) && contains(request.types, group.type))
      response.groups.push_back(std::move(group));
  co_return response;
}

Task<DeleteGroupsResponse> Broker::serve(Client& client, DeleteGroupsRequest request, int16_t) {
  DeleteGroupsResponse response;
  for (const std::string& id : request.groups) {
    if (!client.may_in_group(Permission::drop, id)) {
      response.groups.push_back({id, Error::group_authorization_failed});
      continue;
    }
    const auto coordinator = log_.coordinator(id);
    response.groups.push_back({id, coordinator ? code_of(co_await coordinator->erase(id)) : Error::not_coordinator});
  }
  co_return response;
}

}  // namespace asterism::kafka
