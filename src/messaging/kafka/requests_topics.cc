// Requests about the cluster and its topics.
#include <algorithm>

#include "messaging/kafka/broker.h"
#include "messaging/offsets_topic.h"
#include "messaging/partitioned_log.h"

namespace asterism::kafka {

using messaging::PartitionedLog;
using messaging::Topic;

namespace {

int32_t topic_operations(const Client& client, std::string_view topic) {
  const auto if_may = [&](Permission permission, int32_t bits) { return client.may(permission, topic) ? bits : 0; };
  return operation::describe | operation::describe_configs | if_may(Permission::read, operation::read) |
         if_may(Permission::write, operation::write) | if_may(Permission::create, operation::create) |
         if_may(Permission::drop, operation::drop) |
         if_may(Permission::alter, operation::alter | operation::alter_configs);
}

int32_t cluster_operations(const Client& client) {
  return operation::describe | operation::describe_configs | operation::idempotent_write |
         (client.may(Permission::create) ? operation::create : 0);
}

}  // namespace

/// The nodes that are up. A node that sees no majority names all: it may be the one that is cut off, or has just
/// started, and its clients must not forget the others.
std::vector<MetadataResponse::Broker> Broker::brokers() const {
  const auto nodes = context().member.cluster.nodes_and_joiner();
  const auto is_up = [&](const NodeInfo* node) { return context().member.liveness.up(node->id); };
  const bool sees_majority = 2 * static_cast<size_t>(std::ranges::count_if(nodes, is_up)) > nodes.size();
  std::vector<MetadataResponse::Broker> found;
  for (const NodeInfo* node : nodes)
    if (const Address address = node->client_address(endpoint_name);
        address.port != 0 && (is_up(node) || !sees_majority))
      found.push_back({static_cast<int32_t>(node->id.value), address.host, address.port, node->place.rack});
  return found;
}

/// Any broker does what Kafka has its controller do.
int32_t Broker::controller() const { return static_cast<int32_t>(context().self.value); }

MetadataResponse::Topic Broker::describe(const Topic& topic) const {
  MetadataResponse::Topic described;
  described.name = topic.name;
  described.id = topic.id;
  described.is_internal = topic.name == messaging::offsets_topic;
  const auto numbers = [](const std::vector<NodeId>& nodes) {
    std::vector<int32_t> ids;
    for (NodeId node : nodes) ids.push_back(static_cast<int32_t>(node.value));
    return ids;
  };
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const messaging::PartitionPlace place = log_.place(topic.partitions[i]);
    auto& partition = described.partitions.emplace_back();
    partition.index = static_cast<int32_t>(i);
    partition.error = place.leader ? Error::none : Error::leader_not_available;
    partition.leader_id = place.leader ? static_cast<int32_t>(place.leader.value) : -1;
    partition.leader_epoch = place.leader_epoch;
    partition.replicas = numbers(place.replicas);
    partition.in_sync = numbers(place.up);
    std::ranges::copy_if(partition.replicas, std::back_inserter(partition.offline), [&](int32_t id) {
      return std::ranges::find(partition.in_sync, id) == partition.in_sync.end();
    });
  }
  return described;
}

/// Grants the creator of a topic all permissions on it.
Task<void> Broker::own(const Client& client, std::string topic, Instant deadline) {
  if (!client.principal || client.principal->rights().superuser) co_return;
  using enum Permission;
  const PermissionSet all{alter, drop, read, write, authorize, describe};
  (void)co_await context().member.metadata.propose(
      AccessState::section_name, AccessState::permit(client.principal->role(), messaging::topic_resource(topic), all),
      deadline);
}

Task<MetadataResponse> Broker::serve(Client& client, MetadataRequest request, int16_t version) {
  MetadataResponse response;
  response.brokers = brokers();
  response.cluster_id = context().member.options.cluster_name;
  response.controller_id = controller();
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = cluster_operations(client);
  const auto add = [&](const Topic& topic) {
    auto& described = response.topics.emplace_back(describe(topic));
    if (request.include_topic_authorized_operations)
      described.authorized_operations = topic_operations(client, topic.name);
  };
  if (!request.topics || (version == 0 && request.topics->empty())) {
    for (const auto& [name, topic] : log_.topics().all())
      if (client.knows(name)) add(topic);
    co_return response;
  }
  // Java's client sends an empty name beside an id.
  for (auto& asked : *request.topics)
    if (asked.name == "" && asked.id != Uuid()) asked.name.reset();
  drop_repeats(*request.topics,
               [](const auto& asked) { return std::pair(asked.name, asked.name ? Uuid() : asked.id); });
  for (const auto& asked : *request.topics) {
    // After a failure the client hears that there is no such topic.
    if (asked.name == messaging::offsets_topic && client.may(Permission::read, *asked.name))
      (void)co_await messaging::create_offsets_topic(log_, context().executor.now() + topic_timeout);
    const Topic* topic = asked.name ? log_.topics().find(*asked.name) : log_.topics().find(asked.id);
    Error error = asked.name ? Error::unknown_topic_or_partition : Error::unknown_topic_id;
    if (topic != nullptr ? !client.knows(topic->name) : asked.name && !client.knows(*asked.name)) {
      topic = nullptr;
      error = Error::topic_authorization_failed;
    }
    if (topic == nullptr && asked.name && request.allow_auto_topic_creation &&
        client.may(Permission::create, *asked.name) && log_.topics().find(*asked.name) == nullptr) {
      const Instant deadline = context().executor.now() + topic_timeout;
      auto made = co_await log_.create({*asked.name, -1, -1, {}}, deadline);
      if (made) co_await own(client, *asked.name, deadline);
      topic = log_.topics().find(*asked.name);
      if (!made && made.error().code == ErrorCode::invalid_argument) error = Error::invalid_topic;
    }
    if (topic != nullptr) {
      add(*topic);
      continue;
    }
    auto& unknown = response.topics.emplace_back();
    unknown.error = error;
    unknown.name = asked.name;
    unknown.id = asked.id;
  }
  response.brokers = brokers();  // again: a leader of a new topic may have come up meanwhile
  co_return response;
}

Task<DescribeClusterResponse> Broker::serve(Client& client, DescribeClusterRequest request, int16_t) {
  DescribeClusterResponse response;
  if (request.endpoint_type != response.endpoint_type) {
    response.error = Error::mismatched_endpoint_type;
    response.error_message = "Endpoints of controllers are not supported: connect to the brokers.";
    co_return response;
  }
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = cluster_operations(client);
  response.cluster_id = context().member.options.cluster_name;
  response.controller_id = controller();
  for (auto& broker : brokers()) response.brokers.push_back({broker.node_id, broker.host, broker.port, broker.rack});
  co_return response;
}

Task<CreateTopicsResponse> Broker::serve(Client& client, CreateTopicsRequest request, int16_t) {
  CreateTopicsResponse response;
  const Instant deadline =
      context().executor.now() + std::clamp<Duration>(std::chrono::milliseconds(request.timeout_ms), 1s, 60s);
  for (auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    PartitionedLog::NewTopic wanted{asked.name, asked.partitions, asked.replication_factor, {}};
    for (const auto& config : asked.configs)
      if (config.value) wanted.settings[config.name] = *config.value;
    Result<const Topic*> made = nullptr;
    if (!client.may(Permission::create, asked.name)) {
      answered.error = Error::topic_authorization_failed;
      continue;
    }
    if (!asked.assignments.empty())
      made = fail(ErrorCode::invalid_argument, "Replicas are placed by the cluster");
    else if (log_.topics().find(asked.name) != nullptr)
      made = fail(ErrorCode::already_exists, "Topic '{}' already exists.", asked.name);
    else if (request.validate_only)
      made = log_.check(wanted) ? Result<const Topic*>(nullptr) : fail(log_.check(wanted).error());
    else
      made = co_await log_.create(std::move(wanted), deadline);
    if (!made) {
      answered.error = error_of(made.error());
      answered.error_message = made.error().message;
      if (made.error().code != ErrorCode::invalid_argument) continue;
      // Clients show the kind of mistake beside the message.
      if (!messaging::check_topic_name(asked.name))
        answered.error = Error::invalid_topic;
      else if (asked.partitions == 0 || asked.partitions < -1)
        answered.error = Error::invalid_partitions;
      else if (made.error().message.contains("replicat"))
        answered.error = Error::invalid_replication_factor;
      else if (made.error().message.contains("config"))
        answered.error = Error::invalid_config;
      continue;
    }
    if (*made == nullptr) continue;
    co_await own(client, asked.name, deadline);
    made = log_.topics().find(asked.name);
    if (*made == nullptr) continue;  // it is deleted already
    answered.id = (*made)->id;
    answered.partitions = static_cast<int32_t>((*made)->partitions.size());
    answered.replication_factor = static_cast<int16_t>((*made)->copies);
    answered.configs.emplace();
    for (const auto& kind : messaging::topic_settings())
      answered.configs->push_back({kind.name, kind.value_in((*made)->settings), false,
                                   static_cast<int8_t>(source_of((*made)->settings, kind)), false});
  }
  co_return response;
}

Task<DeleteTopicsResponse> Broker::serve(Client& client, DeleteTopicsRequest request, int16_t) {
  DeleteTopicsResponse response;
  for (const auto& asked : request.topics) {
    const Topic* topic = asked.name ? log_.topics().find(*asked.name) : log_.topics().find(asked.id);
    auto& answered = response.topics.emplace_back();
    answered.name = topic ? std::optional(topic->name) : asked.name;
    answered.id = topic ? topic->id : asked.id;
    if (topic == nullptr) {
      answered.error = asked.name ? Error::unknown_topic_or_partition : Error::unknown_topic_id;
      continue;
    }
    if (!client.may(Permission::drop, topic->name)) {
      answered.error = Error::topic_authorization_failed;
      continue;
    }
    const Status dropped = co_await log_.drop(topic->name, context().executor.now() + topic_timeout);
    if (dropped) continue;
    answered.error = error_of(dropped.error());
    answered.error_message = dropped.error().message;
  }
  co_return response;
}

Task<CreatePartitionsResponse> Broker::serve(Client& client, CreatePartitionsRequest request, int16_t) {
  CreatePartitionsResponse response;
  for (const auto& asked : request.topics) {
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const Topic* topic = log_.topics().find(asked.name);
    Status done;
    if (!client.may(Permission::alter, asked.name)) {
      answered.error = Error::topic_authorization_failed;
      continue;
    }
    if (topic == nullptr)
      done = fail(ErrorCode::not_found, "there is no topic {}", asked.name);
    else if (asked.count <= static_cast<int32_t>(topic->partitions.size()))
      done = fail(ErrorCode::too_large, "Topic currently has {} partitions, which is not fewer than the requested {}.",
                  topic->partitions.size(), asked.count);
    else if (asked.assignments && !asked.assignments->empty())
      done = fail(ErrorCode::invalid_argument, "Replicas are placed by the cluster");
    else if (!request.validate_only)
      done = co_await log_.propose(messaging::Topics::extend(asked.name, static_cast<uint32_t>(asked.count),
                                                             context().member.down_for_placement()),
                                   context().executor.now() + topic_timeout);
    if (done) continue;
    answered.error = error_of(done.error());
    answered.error_message = done.error().message;
  }
  co_return response;
}

/// Tools take this error to mean that they should hide their pages of ACLs.
Task<DescribeAclsResponse> Broker::serve(Client&, DescribeAclsRequest, int16_t) {
  DescribeAclsResponse response;
  response.error = Error::security_disabled;
  response.error_message = "ACLs are not supported: permissions are granted with `asterism user grant`.";
  co_return response;
}

}  // namespace asterism::kafka
