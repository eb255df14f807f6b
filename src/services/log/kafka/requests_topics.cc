// Requests about the cluster and its topics.
#include <algorithm>

#include "services/log/kafka/assignments.h"
#include "services/log/kafka/broker.h"
#include "services/log/partitions/offsets_topic.h"
#include "services/log/partitions/partitioned_log.h"

namespace asterism::kafka {

using log::PartitionedLog;
using log::Topic;

namespace {

constexpr uint64_t described_partition_work = 5;

int32_t topic_operations(const Client& client, std::string_view topic) {
  const auto if_may = [&](Permission permission, int32_t bits) { return client.may(permission, topic) ? bits : 0; };
  return operation::describe | operation::describe_configs | if_may(Permission::read, operation::read) |
         if_may(Permission::write, operation::write) | (client.may_create(topic) ? operation::create : 0) |
         if_may(Permission::drop, operation::drop) |
         if_may(Permission::alter, operation::alter | operation::alter_configs);
}

int32_t cluster_operations(const Client& client) {
  return operation::describe | operation::describe_configs | operation::idempotent_write |
         (client.may(Permission::create) || client.may_on_cluster(Permission::create) ? operation::create : 0) |
         (client.may_on_cluster(Permission::alter) ? operation::alter : 0);
}

/// Clients show the kind of mistake beside the message.
Error creation_error(const CreateTopicsRequest::Topic& asked, const asterism::Error& error) {
  if (error.code != ErrorCode::invalid_argument) return error_of(error);
  if (!log::check_topic_name(asked.name)) return Error::invalid_topic;
  if (asked.partitions == 0 || asked.partitions < -1) return Error::invalid_partitions;
  if (error.message.contains("replicat")) return Error::invalid_replication_factor;
  return error.message.contains("config") ? Error::invalid_config : error_of(error);
}

/// Checks the replicas that a client chose, if it did, and puts them into `wanted`.
Status take_assignments(const log::Topics& topics, const CreateTopicsRequest::Topic& asked,
                        PartitionedLog::NewTopic& wanted) {
  if (asked.assignments.empty()) return {};
  if (asked.partitions != -1 || asked.replication_factor != -1)
    return fail(ErrorCode::invalid_argument,
                "With assignments, the number of partitions and the replication factor must be -1");
  log::ReplicaLists lists(asked.assignments.size());
  for (const auto& assignment : asked.assignments) {
    const auto index = static_cast<size_t>(assignment.partition_index);
    if (index >= lists.size() || !lists[index].empty())
      return fail(ErrorCode::invalid_argument, "The partitions must be numbered from 0 on, each once");
    lists[index] = nodes_of(assignment.broker_ids);
  }
  TRY_STATUS(check_new_assignments(topics, lists, lists.front().size()));
  wanted.partitions = static_cast<int32_t>(lists.size());
  wanted.copies = static_cast<int32_t>(lists.front().size());
  wanted.assignments = std::move(lists);
  return {};
}

/// The replicas that a client chose for further partitions, checked; none if it chose none.
Result<log::ReplicaLists> read_assignments(const log::Topics& topics, const CreatePartitionsRequest::Topic& asked,
                                           const Topic& topic) {
  log::ReplicaLists lists;
  if (!asked.assignments || asked.assignments->empty()) return lists;
  const size_t added = static_cast<size_t>(asked.count) - topic.partitions.size();
  if (asked.assignments->size() != added)
    return fail(ErrorCode::invalid_argument,
                "Attempted to add {} additional partition(s), but {} assignment(s) were specified", added,
                asked.assignments->size());
  for (const auto& assignment : *asked.assignments) lists.push_back(nodes_of(assignment.broker_ids));
  TRY_STATUS(check_new_assignments(topics, lists, topics.replicas_of(topic)));
  return lists;
}

}  // namespace

/// The nodes that are up. A node that sees no majority names all: it may be the one that is cut off, or has just
/// started, and its clients must not forget the others. But the side that goes on leaves out the one that is out, whose
/// nodes a client may reach, and would ask in vain for its producer id.
std::vector<MetadataResponse::Broker> Broker::brokers() const {
  const auto nodes = context().member.cluster.nodes_and_joiners();
  const auto is_up = [&](const NodeInfo* node) { return context().member.liveness.up(node->id); };
  const bool sees_majority = 2 * static_cast<size_t>(std::ranges::count_if(nodes, is_up)) > nodes.size();
  const bool names_all = !sees_majority || context().member.is_cut_from_other_side();
  const Stretch& stretch = context().member.cluster.stretch();
  const auto is_out = [&](const NodeInfo* node) { return stretch.is_out(node->place.datacenter); };
  const auto self = std::ranges::find(nodes, context().self, &NodeInfo::id);
  const bool goes_on = self != nodes.end() && !is_out(*self);
  const auto is_named = [&](const NodeInfo* node) { return is_up(node) || (names_all && !(goes_on && is_out(node))); };
  std::vector<MetadataResponse::Broker> found;
  for (const NodeInfo* node : nodes)
    if (const Address address = node->client_address(endpoint_name); address.port != 0 && is_named(node))
      found.push_back({static_cast<int32_t>(node->id.value), address.host, address.port, node->place.rack});
  return found;
}

/// Any broker does what Kafka has its controller do.
int32_t Broker::controller() const { return static_cast<int32_t>(context().self.value); }

MetadataResponse::Topic Broker::describe(const Topic& topic) const {
  MetadataResponse::Topic described;
  described.name = topic.name;
  described.id = topic.id;
  described.is_internal = topic.name == log::offsets_topic;
  described.partitions.reserve(topic.partitions.size());
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const log::PartitionPlace place = log_.place(topic.partitions[i]);
    auto& partition = described.partitions.emplace_back();
    partition.index = static_cast<int32_t>(i);
    partition.error = place.leader ? Error::none : Error::leader_not_available;
    partition.leader_id = place.leader ? static_cast<int32_t>(place.leader.value) : -1;
    partition.leader_epoch = place.leader_epoch;
    partition.replicas = broker_ids_of(place.replicas);
    partition.in_sync = broker_ids_of(place.up);
    std::ranges::copy_if(partition.replicas, std::back_inserter(partition.offline), [&](int32_t id) {
      return std::ranges::find(partition.in_sync, id) == partition.in_sync.end();
    });
  }
  return described;
}

/// Grants the creator of a topic all permissions on it, if that user may create any topic. Narrower grants are meant as
/// Kafka's ACLs are, which give nothing more.
Task<void> Broker::own(const Client& client, std::string topic, Instant deadline) {
  if (!client.principal || client.principal->rights().superuser || !client.may(Permission::create)) co_return;
  using enum Permission;
  const PermissionSet all{alter, drop, read, write, authorize, describe};
  (void)co_await context().member.metadata.propose(
      AccessState::section_name, AccessState::permit(client.principal->role(), log::topic_resource(topic), all),
      deadline);
}

Task<MetadataResponse> Broker::serve(Client& client, MetadataRequest request, int16_t version) {
  MetadataResponse response;
  Slicer slicer;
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
    std::vector<std::string> names;
    for (const auto& [name, topic] : log_.topics().all()) names.push_back(name);
    for (const std::string& name : names) {
      const Topic* topic = log_.topics().find(name);
      if (topic == nullptr || !client.knows(name)) continue;
      add(*topic);
      co_await slicer.after(topic->partitions.size() * described_partition_work);
    }
    co_return response;
  }
  // Java's client sends an empty name beside an id.
  for (auto& asked : *request.topics)
    if (asked.name == "" && asked.id != Uuid()) asked.name.reset();
  co_await drop_repeats(*request.topics,
                        [](const auto& asked) { return std::pair(asked.name, asked.name ? Uuid() : asked.id); });
  const bool creates = request.allow_auto_topic_creation && context().settings.flag(log::auto_create_topics);
  response.topics.reserve(request.topics->size());
  for (const auto& asked : *request.topics) {
    co_await slicer.after_item();
    // After a failure the client hears that there is no such topic.
    if (asked.name == log::offsets_topic && client.may(Permission::read, *asked.name))
      (void)co_await log::create_offsets_topic(log_, context().executor.now() + topic_timeout);
    const Topic* topic = asked.name ? log_.topics().find(*asked.name) : log_.topics().find(asked.id);
    Error error = asked.name ? Error::unknown_topic_or_partition : Error::unknown_topic_id;
    if (topic != nullptr ? !client.knows(topic->name) : asked.name && !client.knows(*asked.name)) {
      topic = nullptr;
      error = Error::topic_authorization_failed;
    }
    if (topic == nullptr && asked.name && creates && client.may_create(*asked.name) &&
        log_.topics().find(*asked.name) == nullptr) {
      const Instant deadline = context().executor.now() + topic_timeout;
      auto made = co_await log_.create({*asked.name, -1, -1, {}}, deadline);
      if (made) co_await own(client, *asked.name, deadline);
      topic = log_.topics().find(*asked.name);
      if (!made && made.error().code == ErrorCode::invalid_argument) error = Error::invalid_topic;
    }
    if (topic != nullptr) {
      add(*topic);
      co_await slicer.after(topic->partitions.size() * described_partition_work);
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
    set_error(response, Error::mismatched_endpoint_type,
              "Endpoints of controllers are not supported: connect to the brokers.");
    co_return response;
  }
  if (request.include_cluster_authorized_operations)
    response.cluster_authorized_operations = cluster_operations(client);
  response.cluster_id = context().member.options.cluster_name;
  response.controller_id = controller();
  for (auto& broker : brokers()) response.brokers.push_back({broker.node_id, broker.host, broker.port, broker.rack});
  if (!request.include_fenced_brokers) co_return response;
  std::set<int32_t> named;
  for (const auto& broker : response.brokers) named.insert(broker.node_id);
  for (const NodeInfo* node : context().member.cluster.nodes_and_joiners()) {
    const auto id = static_cast<int32_t>(node->id.value);
    const Address address = node->client_address(endpoint_name);
    if (address.port != 0 && !named.contains(id))
      response.brokers.push_back({id, address.host, address.port, node->place.rack, true});
  }
  co_return response;
}

Task<CreateTopicsResponse> Broker::serve(Client& client, CreateTopicsRequest request, int16_t) {
  CreateTopicsResponse response;
  Slicer slicer;
  const Instant deadline =
      context().executor.now() + std::clamp<Duration>(std::chrono::milliseconds(request.timeout_ms), 1s, 60s);
  response.topics.reserve(request.topics.size());
  for (auto& asked : request.topics) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    PartitionedLog::NewTopic wanted{asked.name, asked.partitions, asked.replication_factor, {}};
    for (const auto& config : asked.configs)
      if (config.value) wanted.settings[config.name] = *config.value;
    Result<const Topic*> made = nullptr;
    if (!client.may_create(asked.name)) {
      answered.error = Error::topic_authorization_failed;
      continue;
    }
    if (const Status assigned = take_assignments(log_.topics(), asked, wanted); !assigned) {
      set_error(answered, assignment_error(assigned.error()), assigned.error().message);
      continue;
    }
    if (log_.topics().find(asked.name) != nullptr)
      made = fail(ErrorCode::already_exists, "Topic '{}' already exists.", asked.name);
    else if (request.validate_only)
      made = log_.check(wanted) ? Result<const Topic*>(nullptr) : fail(log_.check(wanted).error());
    else
      made = co_await log_.create(std::move(wanted), deadline);
    if (!made) {
      set_error(answered, creation_error(asked, made.error()), made.error().message);
      continue;
    }
    if (*made == nullptr) continue;
    co_await own(client, asked.name, deadline);
    made = log_.topics().find(asked.name);
    if (*made == nullptr) continue;  // it is deleted already
    answered.id = (*made)->id;
    answered.partitions = static_cast<int32_t>((*made)->partitions.size());
    answered.replication_factor = static_cast<int16_t>(log_.topics().replicas_of(**made));
    answered.configs.emplace();
    for (const auto& kind : log::topic_settings())
      answered.configs->push_back({kind.name, kind.value_in((*made)->settings), false,
                                   static_cast<int8_t>(source_of((*made)->settings, kind)), false});
  }
  co_return response;
}

Task<DeleteTopicsResponse> Broker::serve(Client& client, DeleteTopicsRequest request, int16_t) {
  DeleteTopicsResponse response;
  Slicer slicer;
  response.topics.reserve(request.topics.size());
  for (const auto& asked : request.topics) {
    co_await slicer.after_item();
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
    if (!dropped) set_error(answered, error_of(dropped.error()), dropped.error().message);
  }
  co_return response;
}

Task<CreatePartitionsResponse> Broker::serve(Client& client, CreatePartitionsRequest request, int16_t) {
  CreatePartitionsResponse response;
  Slicer slicer;
  response.topics.reserve(request.topics.size());
  for (const auto& asked : request.topics) {
    co_await slicer.after_item();
    auto& answered = response.topics.emplace_back();
    answered.name = asked.name;
    const Topic* topic = log_.topics().find(asked.name);
    const Instant deadline = context().executor.now() + topic_timeout;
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
    else if (const auto lists = read_assignments(log_.topics(), asked, *topic); !lists)
      done = fail(lists.error());
    else if (!request.validate_only)
      done = co_await log_.propose(log::Topics::extend(asked.name, static_cast<uint32_t>(asked.count),
                                                       context().member.down_for_placement(), *lists),
                                   deadline);
    if (!done)
      set_error(answered, asked.assignments ? assignment_error(done.error()) : error_of(done.error()),
                done.error().message);
  }
  co_return response;
}

}  // namespace asterism::kafka
