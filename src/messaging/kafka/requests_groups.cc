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

/// Needs the permission on all topics: a group may have offsets of any.
bool may_delete(const Client& client) {
  return !client.principal || client.principal->may(Permission::drop, messaging::topic_resources);
}

bool contains(const std::vector<std::string>& wanted, std::string_view text) {
  return wanted.empty() || std::ranges::any_of(wanted, [&](const std::string& each) {
           return std::ranges::equal(each, text, [](char a, char b) { return std::tolower(a) == std::tolower(b); });
         });
}

}  // namespace

Task<FindCoordinatorResponse> Broker::serve(Client&, FindCoordinatorRequest request) {
  FindCoordinatorResponse response;
  const Instant deadline = context().executor.now() + find_timeout;
  for (const std::string& key : request.keys) {
    FindCoordinatorResponse::Coordinator answered;
    answered.key = key;
    answered.error = Error::coordinator_not_available;
    if (request.kind != CoordinatorKind::group) {
      answered.error = Error::transactional_id_authorization_failed;
      answered.error_message = "Transactions are not supported.";
    } else if (key.empty() || key.size() > Coordinator::id_bytes_max) {
      answered.error = Error::invalid_group_id;
    } else if (const NodeId node = co_await log_.find_coordinator(key, deadline)) {
      for (const auto& broker : brokers())
        if (broker.node_id == static_cast<int32_t>(node.value)) {
          answered.node_id = broker.node_id;
          answered.host = broker.host;
          answered.port = broker.port;
          answered.error = Error::none;
        }
    }
    response.coordinators.push_back(std::move(answered));
  }
  co_return response;
}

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

Task<SyncGroupResponse> Broker::serve(Client&, SyncGroupRequest request) {
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<SyncGroupResponse>();
  co_return co_await coordinator->sync(std::move(request));
}

Task<HeartbeatResponse> Broker::serve(Client&, HeartbeatRequest request) {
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

Task<OffsetCommitResponse> Broker::serve(Client& client, OffsetCommitRequest request) {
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

Task<OffsetFetchResponse> Broker::serve(Client&, OffsetFetchRequest request) {
  OffsetFetchResponse response;
  for (auto& asked : request.groups) {
    if (const auto coordinator = log_.coordinator(asked.id)) {
      response.groups.push_back(co_await coordinator->offsets(std::move(asked)));
      continue;
    }
    auto& answered = response.groups.emplace_back();
    answered.id = asked.id;
    answered.error = Error::not_coordinator;
    if (!asked.topics) continue;
    // The first versions have no error but those of partitions.
    for (const auto& topic : *asked.topics) {
      auto& named = answered.topics.emplace_back();
      named.name = topic.name;
      for (int32_t index : topic.partitions) named.partitions.push_back({index, -1, -1, "", Error::not_coordinator});
    }
  }
  co_return response;
}

Task<OffsetDeleteResponse> Broker::serve(Client& client, OffsetDeleteRequest request) {
  if (!may_delete(client)) co_return refused<OffsetDeleteResponse>(Error::group_authorization_failed);
  const auto coordinator = log_.coordinator(request.group_id);
  if (!coordinator) co_return not_coordinator<OffsetDeleteResponse>();
  co_return co_await coordinator->forget(std::move(request));
}

// For people.

Task<DescribeGroupsResponse> Broker::serve(Client&, DescribeGroupsRequest request) {
  DescribeGroupsResponse response;
  for (const std::string& id : request.groups) {
    if (const auto coordinator = log_.coordinator(id)) {
      response.groups.push_back(co_await coordinator->describe(id));
      continue;
    }
    response.groups.push_back(not_coordinator<DescribeGroupsResponse::Group>());
    response.groups.back().id = id;
  }
  co_return response;
}

/// Clients ask every node: each names the groups that it coordinates.
Task<ListGroupsResponse> Broker::serve(Client&, ListGroupsRequest request) {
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

Task<DeleteGroupsResponse> Broker::serve(Client& client, DeleteGroupsRequest request) {
  DeleteGroupsResponse response;
  for (const std::string& id : request.groups) {
    if (!may_delete(client)) {
      response.groups.push_back({id, Error::group_authorization_failed});
      continue;
    }
    const auto coordinator = log_.coordinator(id);
    response.groups.push_back({id, coordinator ? code_of(co_await coordinator->erase(id)) : Error::not_coordinator});
  }
  co_return response;
}

}  // namespace asterism::kafka
