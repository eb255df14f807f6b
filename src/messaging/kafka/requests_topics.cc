// Requests about the cluster and its topics.
#include <algorithm>

#include "messaging/kafka/broker.h"
#include "messaging/partitioned_log.h"

namespace asterism::kafka {

using messaging::PartitionedLog;
using messaging::SettingValues;
using messaging::Topic;

namespace {

constexpr const char* endpoint = "kafka";
constexpr Duration topic_timeout = 10s;

ConfigSource source_of(const Topic& topic, const std::string& name) {
  return topic.settings.contains(name) ? ConfigSource::topic : ConfigSource::default_value;
}

std::string value_of(const Topic& topic, const messaging::SettingKind& kind) {
  auto it = topic.settings.find(kind.name);
  return it == topic.settings.end() ? kind.otherwise : it->second;
}

/// Proposes the change, unless `done` says already what is wrong with it, and answers.
Task<void> configure(PartitionedLog& log, const Client& client, AlterConfigsResponse::Resource& answered, Status done,
                     Bytes command, bool validate_only) {
  if (!client.may(Permission::alter, answered.name)) {
    answered.error = Error::topic_authorization_failed;
    co_return;
  }
  if (answered.kind != ResourceKind::topic)
    done = fail(ErrorCode::invalid_argument, "only topics have settings that clients change");
  if (done && !validate_only) done = co_await log.propose(command, log.context().executor.now() + topic_timeout);
  if (done) co_return;
  answered.error = done.error().code == ErrorCode::invalid_argument ? Error::invalid_config : error_of(done.error());
  answered.error_message = done.error().message;
}

}  // namespace

Task<ApiVersionsResponse> Broker::serve(Client&, ApiVersionsRequest) {
  ApiVersionsResponse response;
  for (const Api& api : apis())
    if (is_announced(api))
      response.api_keys.push_back({static_cast<int16_t>(api.key), api.oldest_announced, api.newest});
  co_return response;
}

std::vector<MetadataResponse::Broker> Broker::brokers() const {
  std::vector<MetadataResponse::Broker> found;
  for (const NodeInfo* node : context().member.cluster.nodes_and_joiner())
    if (const Address address = node->client_address(endpoint); address.port != 0)
      found.push_back({static_cast<int32_t>(node->id.value), address.host, address.port, node->place.rack});
  return found;
}

/// Any broker does what Kafka has its controller do.
int32_t Broker::controller() const { return static_cast<int32_t>(context().self.value); }

MetadataResponse::Topic Broker::describe(const Topic& topic) const {
  MetadataResponse::Topic described;
  described.name = topic.name;
  described.id = topic.id;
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

Task<MetadataResponse> Broker::serve(Client& client, MetadataRequest request) {
  MetadataResponse response;
  response.brokers = brokers();
  response.cluster_id = context().member.options.cluster_name;
  response.controller_id = controller();
  if (!request.topics) {
    for (const auto& [name, topic] : log_.topics().all())
      if (client.knows(name)) response.topics.push_back(describe(topic));
    co_return response;
  }
  for (const auto& asked : *request.topics) {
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
      response.topics.push_back(describe(*topic));
      continue;
    }
    auto& unknown = response.topics.emplace_back();
    unknown.error = error;
    unknown.name = asked.name;
    unknown.id = asked.id;
  }
  co_return response;
}

Task<DescribeClusterResponse> Broker::serve(Client&, DescribeClusterRequest) {
  DescribeClusterResponse response;
  response.cluster_id = context().member.options.cluster_name;
  response.controller_id = controller();
  for (auto& broker : brokers()) response.brokers.push_back({broker.node_id, broker.host, broker.port, broker.rack});
  co_return response;
}

Task<CreateTopicsResponse> Broker::serve(Client& client, CreateTopicsRequest request) {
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
      answered.configs->push_back(
          {kind.name, value_of(**made, kind), false, static_cast<int8_t>(source_of(**made, kind.name)), false});
  }
  co_return response;
}

Task<DeleteTopicsResponse> Broker::serve(Client& client, DeleteTopicsRequest request) {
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

Task<CreatePartitionsResponse> Broker::serve(Client& client, CreatePartitionsRequest request) {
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
    else if (!request.validate_only)
      done = co_await log_.propose(messaging::Topics::extend(asked.name, static_cast<uint32_t>(asked.count)),
                                   context().executor.now() + topic_timeout);
    if (done) continue;
    answered.error = error_of(done.error());
    answered.error_message = done.error().message;
  }
  co_return response;
}

Task<DescribeConfigsResponse> Broker::serve(Client& client, DescribeConfigsRequest request) {
  DescribeConfigsResponse response;
  for (const auto& asked : request.resources) {
    auto& answered = response.resources.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    if (asked.kind == ResourceKind::broker) continue;  // node.toml is not for clients
    const Topic* topic = asked.kind == ResourceKind::topic ? log_.topics().find(asked.name) : nullptr;
    const bool hidden = !client.knows(asked.name);
    if (topic == nullptr || hidden) {
      answered.error = hidden ? Error::topic_authorization_failed : Error::unknown_topic_or_partition;
      continue;
    }
    for (const auto& kind : messaging::topic_settings()) {
      if (asked.keys && std::ranges::find(*asked.keys, kind.name) == asked.keys->end()) continue;
      auto& config = answered.configs.emplace_back();
      config.name = kind.name;
      config.value = value_of(*topic, kind);
      config.source = source_of(*topic, kind.name);
      config.type = static_cast<int8_t>(kind.type);
      if (request.include_documentation) config.documentation = kind.meaning;
      if (request.include_synonyms && config.source == ConfigSource::topic)
        config.synonyms.push_back({kind.name, config.value, ConfigSource::topic});
      if (request.include_synonyms) config.synonyms.push_back({kind.name, kind.otherwise, ConfigSource::default_value});
    }
  }
  co_return response;
}

Task<AlterConfigsResponse> Broker::serve(Client& client, AlterConfigsRequest request) {
  AlterConfigsResponse response;
  for (const auto& asked : request.resources) {
    auto& answered = response.resources.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    SettingValues values;
    Status done;
    for (const auto& config : asked.configs) {
      if (done) done = messaging::check_setting(config.name, config.value.value_or(""));
      values[config.name] = config.value.value_or("");
    }
    Bytes command = messaging::Topics::configure(asked.name, values, {}, true);
    co_await configure(log_, client, answered, std::move(done), std::move(command), request.validate_only);
  }
  co_return response;
}

Task<IncrementalAlterConfigsResponse> Broker::serve(Client& client, IncrementalAlterConfigsRequest request) {
  IncrementalAlterConfigsResponse response;
  for (const auto& asked : request.resources) {
    auto& answered = response.resources.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    SettingValues values;
    std::vector<std::string> reset;
    Status done;
    for (const auto& config : asked.configs) {
      if (config.operation == ConfigOperation::remove) {
        // Unknown settings are skipped, however many are named: no topic has them.
        if (messaging::find_setting(config.name)) reset.push_back(config.name);
        continue;
      }
      if (done) done = messaging::check_setting(config.name, config.value.value_or(""));
      if (config.operation != ConfigOperation::set)
        done = fail(ErrorCode::invalid_argument, "{} cannot be appended to", config.name);
      values[config.name] = config.value.value_or("");
    }
    Bytes command = messaging::Topics::configure(asked.name, values, reset, false);
    co_await configure(log_, client, answered, std::move(done), std::move(command), request.validate_only);
  }
  co_return response;
}

}  // namespace asterism::kafka
