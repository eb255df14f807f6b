// Requests about the settings of topics and brokers.
#include <algorithm>

#include "engine/base/contains.h"
#include "engine/base/parse_as.h"
#include "services/log/group_settings.h"
#include "services/log/kafka/broker.h"
#include "services/log/kafka/server.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

using log::PartitionedLog;
using log::SettingKind;
using log::SettingType;
using log::SettingValues;

namespace {

using Configs = std::vector<DescribeConfigsResponse::Config>;

constexpr const char* only_topics =
    "Changing settings is only supported for topics and groups; those of a node are in its node.toml.";

/// kafka-reassign-partitions sets and deletes these on brokers.
constexpr std::string_view throttle_names[] = {"follower.replication.throttled.rate",
                                               "leader.replication.throttled.rate",
                                               "replica.alter.log.dirs.io.max.bytes.per.second"};

Configs configs_of(std::span<const SettingKind> kinds, const SettingValues& values, ConfigSource own) {
  Configs configs;
  for (const SettingKind& kind : kinds) {
    auto& config = configs.emplace_back();
    config.name = kind.name;
    config.value = kind.value_in(values);
    config.source = values.contains(kind.name) ? own : ConfigSource::default_value;
    config.type = static_cast<int8_t>(kind.type);
    config.documentation = kind.meaning;
    if (config.source == own) config.synonyms.push_back({kind.name, config.value, own});
    config.synonyms.push_back({kind.name, kind.otherwise, ConfigSource::default_value});
  }
  return configs;
}

/// This node's settings and limits, under the names that they have in Kafka.
Configs broker_configs(PartitionedLog& log, const NodeInfo& node) {
  using enum SettingType;
  using log::ConsumerGroup;
  using log::Coordinator;
  const ServiceContext& context = log.context();
  Configs configs;
  const auto add = [&](const char* name, SettingType type, const auto& value, bool is_default = true) {
    const ConfigSource source = is_default ? ConfigSource::default_value : ConfigSource::static_broker;
    const std::string shown = fmt::format("{}", value);
    configs.push_back({name, shown, true, source, false, {{name, shown, source}}, static_cast<int8_t>(type), {}});
  };
  const char* protocol = context.logins != nullptr ? (context.clients_tls ? "SASL_SSL" : "SASL_PLAINTEXT")
                                                   : (context.clients_tls ? "SSL" : "PLAINTEXT");
  const Address listens{node.host, node.port(endpoint_name)};
  add("node.id", number, node.id.value, false);
  add("broker.id", number, node.id.value, false);
  add("broker.rack", text, node.place.rack, false);
  add("listeners", text, fmt::format("{}://{}", protocol, listens.to_string()), false);
  add("advertised.listeners", text, fmt::format("{}://{}", protocol, node.client_address(endpoint_name).to_string()),
      false);
  add("log.dirs", text, log::partitions_folder);
  add("num.partitions", number, log.default_partitions(), !context.settings.is_set(log::num_partitions));
  add("default.replication.factor", number, log.default_copies());
  add("auto.create.topics.enable", boolean, context.settings.flag(log::auto_create_topics),
      !context.settings.is_set(log::auto_create_topics));
  add("delete.topic.enable", boolean, true);
  add("log.cleaner.enable", boolean, true);
  add("log.retention.hours", number, log::TopicSettings::of({}).retention_ms / (1h / 1ms));
  add("socket.request.max.bytes", number, Server::request_bytes_max);
  add("max.connections", number, Server::connections_max);
  add("group.initial.rebalance.delay.ms", number, ConsumerGroup::first_quiet / 1ms);
  add("group.min.session.timeout.ms", number, ConsumerGroup::shortest_session / 1ms);
  add("group.max.session.timeout.ms", number, ConsumerGroup::longest_session / 1ms);
  add("group.max.size", number, ConsumerGroup::members_max);
  add("offset.metadata.max.bytes", number, Coordinator::metadata_bytes_max);
  add("offsets.retention.minutes", number, Coordinator::kept_for / 1min);
  add("transaction.max.timeout.ms", number, log::Transactions::timeout_max_ms);
  add("transactional.id.expiration.ms", number, log::Transaction::idle_kept_ms);
  for (const SettingKind& kind : log::topic_settings())
    if (kind.broker_name != nullptr) add(kind.broker_name, kind.type, kind.otherwise);
  for (const auto& [name, value] : log.topics().throttles(node.id))
    configs.push_back({name,
                       value,
                       false,
                       ConfigSource::dynamic_broker,
                       false,
                       {{name, value, ConfigSource::dynamic_broker}},
                       static_cast<int8_t>(long_number),
                       "No effect: replication is not throttled."});
  std::ranges::sort(configs, {}, &DescribeConfigsResponse::Config::name);
  return configs;
}

/// Fills in all settings of the resource that `answered` names, or the error.
void find_configs(PartitionedLog& log, const Client& client, DescribeConfigsResponse::Resource& answered) {
  if (answered.kind == ResourceKind::topic) {
    const log::Topic* topic = log.topics().find(answered.name);
    if (!client.knows(answered.name))
      answered.error = Error::topic_authorization_failed;
    else if (topic == nullptr)
      answered.error = Error::unknown_topic_or_partition;
    else
      answered.configs = configs_of(log::topic_settings(), topic->settings, ConfigSource::topic);
    return;
  }
  if (answered.kind == ResourceKind::group) {
    if (client.may_in_group(Permission::describe, answered.name))
      answered.configs =
          configs_of(log::group_settings(), log.topics().settings_of_group(answered.name), ConfigSource::dynamic_group);
    else
      answered.error = Error::group_authorization_failed;
    return;
  }
  const NodeId self = log.context().self;
  if (answered.kind != ResourceKind::broker) {
    set_error(answered, Error::invalid_request, "Settings are only supported for topics, groups and brokers.");
  } else if (answered.name == std::to_string(self.value)) {
    for (const NodeInfo* node : log.context().member.cluster.nodes_and_joiners())
      if (node->id == self) answered.configs = broker_configs(log, *node);
  } else if (!answered.name.empty()) {  // no name: what clients have set for all brokers, which is nothing
    set_error(
        answered, Error::invalid_request,
        fmt::format("Unexpected broker id, expected {} or empty string, but received {}", self.value, answered.name));
  }
}

/// The topic that `answered` names. Null, with the error filled in, where the client cannot change its settings.
const log::Topic* find_alterable(PartitionedLog& log, const Client& client, AlterConfigsResponse::Resource& answered) {
  const log::Topic* topic = log.topics().find(answered.name);
  if (answered.kind != ResourceKind::topic)
    set_error(answered, Error::invalid_request, only_topics);
  else if (!client.may(Permission::alter, answered.name))
    answered.error = Error::topic_authorization_failed;
  else if (topic == nullptr)
    set_error(answered, Error::unknown_topic_or_partition, fmt::format("there is no topic {}", answered.name));
  return answered.error == Error::none ? topic : nullptr;
}

struct SettingsChange {
  SettingValues set;
  std::vector<std::string> reset;
  bool replace = false;
};

Result<SettingsChange> read_change(const AlterConfigsRequest::Resource& asked, const SettingValues&) {
  SettingsChange change{{}, {}, true};
  for (const auto& config : asked.configs) {
    if (!config.value && log::find_setting(config.name)) continue;  // null: the default
    TRY_STATUS(log::check_setting(config.name, config.value.value_or("")));
    change.set[config.name] = config.value.value_or("");
  }
  return change;
}

Result<SettingsChange> read_change(const IncrementalAlterConfigsRequest::Resource& asked, const SettingValues& now) {
  SettingsChange change;
  for (const auto& config : asked.configs) {
    const SettingKind* kind = log::find_setting(config.name);
    if (config.operation == ConfigOperation::remove) {
      // Unknown settings are skipped, however many are named: no topic has them.
      if (kind != nullptr) change.reset.push_back(config.name);
      continue;
    }
    std::string value = config.value.value_or("");
    if (kind != nullptr && config.operation != ConfigOperation::set) {
      const bool appends = config.operation == ConfigOperation::append;
      if (kind->type != SettingType::list || (!appends && config.operation != ConfigOperation::subtract))
        return fail(ErrorCode::invalid_argument, "{} can only be set or deleted", config.name);
      if (value.size() <= log::setting_bytes_max) value = log::change_list(kind->value_in(now), value, appends);
    }
    TRY_STATUS(log::check_setting(config.name, value));
    change.set[config.name] = std::move(value);
  }
  return change;
}

/// The throttles that would change; one that is deleted has an empty value.
Result<SettingValues> read_throttles(const IncrementalAlterConfigsRequest::Resource& asked, const SettingValues& now) {
  SettingValues change;
  for (const auto& config : asked.configs) {
    if (std::ranges::count(throttle_names, config.name) == 0)
      return fail(ErrorCode::invalid_argument, "{}", only_topics);
    if (config.operation == ConfigOperation::remove) {
      if (now.contains(config.name)) change[config.name] = "";
      continue;
    }
    const auto rate = parse_as<int64_t>(config.value.value_or(""));
    if (config.operation != ConfigOperation::set || !rate || *rate < 0)
      return fail(ErrorCode::invalid_argument, "{} can only be deleted, or set to a number of 0 or more", config.name);
    change[config.name] = std::to_string(*rate);
  }
  return change;
}

Task<Status> alter_throttles(PartitionedLog& log, const IncrementalAlterConfigsRequest::Resource& asked,
                             bool validate_only) {
  const NodeId node{parse_as<uint32_t>(asked.name).value_or(0)};
  CO_TRY(const SettingValues change, read_throttles(asked, log.topics().throttles(node)));
  if (log.context().member.cluster.node(node) == nullptr)
    co_return fail(ErrorCode::invalid_argument, "Throttles are only supported for one broker, named by its id");
  if (change.empty() || validate_only) co_return Status();
  const Instant deadline = log.context().executor.now() + topic_timeout;
  co_return co_await log.propose(log::Topics::set_throttles(node, change), deadline);
}

Result<SettingValues> changed_group(const AlterConfigsRequest::Resource& asked, const SettingValues&) {
  SettingValues values;
  for (const auto& config : asked.configs) {
    if (config.value) values[config.name] = *config.value;
    if (values.size() > log::group_settings().size()) break;  // the check refuses them
  }
  return values;
}

Result<SettingValues> changed_group(const IncrementalAlterConfigsRequest::Resource& asked, SettingValues values) {
  for (const auto& config : asked.configs) {
    if (config.operation == ConfigOperation::set)
      values[config.name] = config.value.value_or("");
    else if (config.operation == ConfigOperation::remove)
      values.erase(config.name);
    else
      return fail(ErrorCode::invalid_argument, "{:.100} can only be set or deleted", config.name);
    if (values.size() > log::group_settings().size()) break;  // likewise
  }
  return values;
}

template <class Resource>
Task<Status> alter_group(PartitionedLog& log, const Resource& asked, bool validate_only) {
  constexpr size_t group_name_bytes_max = 255;
  if (asked.name.empty() || asked.name.size() > group_name_bytes_max)
    co_return fail(ErrorCode::invalid_argument, "A group's name has 1 to {} bytes", group_name_bytes_max);
  CO_TRY(const SettingValues values, changed_group(asked, log.topics().settings_of_group(asked.name)));
  CO_TRY_STATUS(log::GroupSettings::check(values));
  if (validate_only) co_return Status();
  const Instant deadline = log.context().executor.now() + topic_timeout;
  co_return co_await log.propose(log::Topics::configure_group(asked.name, values), deadline);
}

template <class Response, class Request>
Task<Response> alter_topics(PartitionedLog& log, const Client& client, Request request) {
  Response response;
  response.resources.reserve(request.resources.size());
  Slicer slicer;
  for (const auto& asked : request.resources) {
    co_await slicer.after_item();
    auto& answered = response.resources.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    if (asked.kind == ResourceKind::group) {
      if (!client.may_in_group(Permission::alter, asked.name)) {
        answered.error = Error::group_authorization_failed;
      } else if (const Status done = co_await alter_group(log, asked, request.validate_only); !done) {
        set_error(answered,
                  done.error().code == ErrorCode::invalid_argument ? Error::invalid_config : error_of(done.error()),
                  done.error().message);
      }
      continue;
    }
    const log::Topic* topic = find_alterable(log, client, answered);
    if (topic == nullptr) continue;
    const auto change = read_change(asked, topic->settings);
    if (!change) set_error(answered, Error::invalid_config, change.error().message);
    if (!change || request.validate_only) continue;
    const Instant deadline = log.context().executor.now() + topic_timeout;
    const Bytes command = log::Topics::configure(asked.name, change->set, change->reset, change->replace);
    const Status done = co_await log.propose(command, deadline);
    if (done)
      log.warn_of_ignored_settings(asked.name, change->set);
    else
      set_error(answered, error_of(done.error()), done.error().message);
  }
  co_return response;
}

}  // namespace

Task<ListConfigResourcesResponse> Broker::serve(Client& client, ListConfigResourcesRequest request, int16_t version) {
  using enum ResourceKind;
  ListConfigResourcesResponse response;
  if (version == 0) request.kinds = {client_metrics};
  const auto is_known = [](ResourceKind kind) {
    return contains(std::array{topic, broker, broker_logger, client_metrics, group}, kind);
  };
  if (!std::ranges::all_of(request.kinds, is_known)) response.error = Error::unsupported_version;
  if (!client.may_on_cluster(Permission::describe)) response.error = Error::cluster_authorization_failed;
  if (response.error != Error::none) co_return response;
  const auto is_wanted = [&](ResourceKind kind) { return request.kinds.empty() || contains(request.kinds, kind); };
  if (is_wanted(topic))
    for (const auto& [name, each] : log_.topics().all())
      if (client.knows(name)) response.resources.push_back({name, topic});
  if (is_wanted(group))
    for (const auto& [name, values] : log_.topics().configured_groups())
      if (client.may_in_group(Permission::describe, name)) response.resources.push_back({name, group});
  if (is_wanted(broker))
    for (const auto& each : brokers()) response.resources.push_back({std::to_string(each.node_id), broker});
  co_return response;
}

Task<DescribeConfigsResponse> Broker::serve(Client& client, DescribeConfigsRequest request, int16_t) {
  DescribeConfigsResponse response;
  co_await drop_repeats(request.resources, [](const auto& asked) { return std::pair(asked.kind, asked.name); });
  response.resources.reserve(request.resources.size());
  Slicer slicer;
  for (const auto& asked : request.resources) {
    co_await slicer.after_item();
    auto& answered = response.resources.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    find_configs(log_, client, answered);
    if (asked.keys && !asked.keys->empty())
      std::erase_if(answered.configs, [&](const auto& config) {
        return std::ranges::find(*asked.keys, config.name) == asked.keys->end();
      });
    for (auto& config : answered.configs) {
      if (!request.include_documentation) config.documentation.reset();
      if (!request.include_synonyms) config.synonyms.clear();
    }
  }
  co_return response;
}

Task<AlterConfigsResponse> Broker::serve(Client& client, AlterConfigsRequest request, int16_t) {
  return alter_topics<AlterConfigsResponse>(log_, client, std::move(request));
}

Task<IncrementalAlterConfigsResponse> Broker::serve(Client& client, IncrementalAlterConfigsRequest request, int16_t) {
  std::vector<AlterConfigsResponse::Resource> of_brokers;
  for (const auto& asked : request.resources) {
    if (asked.kind != ResourceKind::broker) continue;
    auto& answered = of_brokers.emplace_back();
    answered.kind = asked.kind;
    answered.name = asked.name;
    if (!client.may_on_cluster(Permission::alter))
      answered.error = Error::cluster_authorization_failed;
    else if (const Status done = co_await alter_throttles(log_, asked, request.validate_only); !done)
      set_error(answered, error_of(done.error()), done.error().message);
  }
  std::erase_if(request.resources, [](const auto& asked) { return asked.kind == ResourceKind::broker; });
  auto response = co_await alter_topics<IncrementalAlterConfigsResponse>(log_, client, std::move(request));
  response.resources.insert(response.resources.end(), of_brokers.begin(), of_brokers.end());
  co_return response;
}

}  // namespace asterism::kafka
