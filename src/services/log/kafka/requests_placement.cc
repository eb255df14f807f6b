// Requests that move partitions and their leadership.
#include "engine/cluster/node_sets.h"
#include "services/log/kafka/assignments.h"
#include "services/log/kafka/broker.h"
#include "services/log/kafka/named_partitions.h"

namespace asterism::kafka {

using log::PartitionedLog;

namespace {

constexpr Duration election_limit = 10s, election_poll = 20ms;

/// Null where there is no such partition.
const GroupInfo* find_partition_group(PartitionedLog& log, std::string_view name, int32_t index) {
  const log::Topic* topic = log.topics().find(name);
  if (topic == nullptr || index < 0 || static_cast<size_t>(index) >= topic->partitions.size()) return nullptr;
  return log.context().member.cluster.groups().find(topic->partitions[static_cast<size_t>(index)]);
}

PartitionOutcomes::Partition check_reassignment(PartitionedLog& log, const GroupInfo* group,
                                                const AlterPartitionReassignmentsRequest::Partition& asked,
                                                bool may_change_copies) {
  if (group == nullptr) return {asked.index, Error::unknown_topic_or_partition, {}};
  if (!asked.replicas) return {asked.index, group->reassigning ? Error::none : Error::no_reassignment_in_progress, {}};
  if (const Status valid = log.topics().check_assignment(nodes_of(*asked.replicas)); !valid)
    return {asked.index, Error::invalid_replica_assignment, valid.error().message};
  if (!may_change_copies && asked.replicas->size() != group->wanted().size())
    return {asked.index, Error::invalid_replication_factor, "The request does not allow another number of replicas."};
  return {asked.index, Error::none, {}};
}

Task<PartitionOutcomes> reassign_topic(PartitionedLog& log, const AlterPartitionReassignmentsRequest::Topic& asked,
                                       bool may_change_copies, Instant deadline) {
  PartitionOutcomes outcomes{asked.name, {}};
  std::map<ShardId, std::vector<NodeId>> moves;
  for (const auto& partition : asked.partitions) {
    const GroupInfo* group = find_partition_group(log, asked.name, partition.index);
    outcomes.partitions.push_back(check_reassignment(log, group, partition, may_change_copies));
    if (outcomes.partitions.back().error == Error::none)
      moves[group->id] = nodes_of(partition.replicas.value_or(std::vector<int32_t>()));
  }
  if (moves.empty()) co_return outcomes;
  const Status done = co_await log.propose(log::Topics::reassign(moves), deadline);
  if (done) co_return outcomes;
  for (auto& outcome : outcomes.partitions)
    if (outcome.error == Error::none) outcome = {outcome.index, assignment_error(done.error()), done.error().message};
  co_return outcomes;
}

/// election_not_needed where the first replica leads, and request_timed_out where it is up and does not lead yet.
Error election_state(PartitionedLog& log, std::string_view topic, int32_t index) {
  const GroupInfo* group = find_partition_group(log, topic, index);
  if (group == nullptr) return Error::unknown_topic_or_partition;
  const log::PartitionPlace place = log.place(group->id);
  if (group->wanted().empty()) return Error::preferred_leader_not_available;
  const NodeId preferred = group->wanted().front();
  if (place.leader == preferred) return Error::election_not_needed;
  return contains(place.up, preferred) ? Error::request_timed_out : Error::preferred_leader_not_available;
}

/// A leader hands over by itself once the preferred replica has caught up, so an election only waits for that.
Task<void> await_election(PartitionedLog& log, std::string_view topic, PartitionOutcomes::Partition& outcome,
                          Instant deadline) {
  while (outcome.error == Error::request_timed_out) {
    outcome.error = election_state(log, topic, outcome.index);
    if (outcome.error == Error::election_not_needed) outcome.error = Error::none;
    if (outcome.error != Error::request_timed_out) co_return;
    if (log.context().executor.now() < deadline) {
      co_await sleep_for(election_poll);
      continue;
    }
    set_error(outcome, Error::preferred_leader_not_available, "The preferred replica has not caught up yet.");
  }
}

}  // namespace

Task<AlterPartitionReassignmentsResponse> Broker::serve(Client& client, AlterPartitionReassignmentsRequest request,
                                                        int16_t) {
  AlterPartitionReassignmentsResponse response;
  response.allow_replication_factor_change = request.allow_replication_factor_change;
  if (!client.may_on_cluster(Permission::alter)) {
    response.error = Error::cluster_authorization_failed;
    // Java's client wants every partition in the response.
    for (const auto& asked : request.topics) {
      response.topics.push_back({asked.name, {}});
      for (const auto& each : asked.partitions)
        response.topics.back().partitions.push_back({each.index, response.error, {}});
    }
    co_return response;
  }
  const Instant deadline =
      context().executor.now() + std::clamp<Duration>(std::chrono::milliseconds(request.timeout_ms), 1s, 60s);
  for (const auto& asked : request.topics)
    response.topics.push_back(co_await reassign_topic(log_, asked, request.allow_replication_factor_change, deadline));
  co_return response;
}

Task<ListPartitionReassignmentsResponse> Broker::serve(Client& client, ListPartitionReassignmentsRequest request,
                                                       int16_t) {
  ListPartitionReassignmentsResponse response;
  Slicer slicer;
  for (const TopicPartitions& topic : co_await named_partitions(log_, request.topics)) {
    co_await slicer.after_item();
    if (!client.knows(topic.name) && !client.may_on_cluster(Permission::describe)) continue;
    ListPartitionReassignmentsResponse::Topic listed{topic.name, {}};
    for (const int32_t index : topic.partitions) {
      co_await slicer.after_item();
      const GroupInfo* group = find_partition_group(log_, topic.name, index);
      if (group == nullptr || !group->reassigning) continue;
      auto& partition = listed.partitions.emplace_back();
      partition.index = index;
      partition.adding = broker_ids_of(without(group->target, group->replicas));
      partition.removing = broker_ids_of(without(group->replicas, group->target));
      partition.replicas = broker_ids_of(group->target);
      partition.replicas.insert(partition.replicas.end(), partition.removing.begin(), partition.removing.end());
    }
    if (!listed.partitions.empty()) response.topics.push_back(std::move(listed));
  }
  co_return response;
}

/// A node has one directory, so nothing moves. The file that kafka-reassign-partitions prints for a rollback names it.
Task<AlterReplicaLogDirsResponse> Broker::serve(Client& client, AlterReplicaLogDirsRequest request, int16_t) {
  const bool allowed = client.may_on_cluster(Permission::alter);
  const auto outcome = [&](std::string_view path, std::string_view topic, int32_t index) {
    if (!allowed) return Error::cluster_authorization_failed;
    if (path != log::partitions_folder) return Error::log_dir_not_found;
    const GroupInfo* group = find_partition_group(log_, topic, index);
    return group != nullptr && group->holds(context().self) ? Error::none : Error::replica_not_available;
  };
  AlterReplicaLogDirsResponse response;
  for (const auto& directory : request.directories) {
    for (const TopicPartitions& topic : directory.topics) {
      response.topics.push_back({topic.name, {}});
      for (const int32_t index : topic.partitions)
        response.topics.back().partitions.push_back({index, outcome(directory.path, topic.name, index)});
    }
  }
  co_return response;
}

Task<ElectLeadersResponse> Broker::serve(Client& client, ElectLeadersRequest request, int16_t) {
  ElectLeadersResponse response;
  const bool allowed = client.may_on_cluster(Permission::alter);
  if (!allowed) response.error = Error::cluster_authorization_failed;
  if (!allowed && !request.topics) co_return response;
  Slicer slicer;
  for (const TopicPartitions& topic : co_await named_partitions(log_, request.topics)) {
    co_await slicer.after_item();
    PartitionOutcomes& outcomes = response.topics.emplace_back();
    outcomes.name = topic.name;
    for (const int32_t index : topic.partitions) {
      co_await slicer.after_item();
      if (!allowed)
        outcomes.partitions.push_back({index, response.error, {}});
      else if (request.type != ElectionType::preferred)
        outcomes.partitions.push_back({index, Error::invalid_request, "Unclean elections are not supported."});
      else if (const Error state = election_state(log_, topic.name, index);
               request.topics || state != Error::election_not_needed)
        outcomes.partitions.push_back({index, state, {}});
    }
  }
  const Instant deadline = context().executor.now() +
                           std::clamp<Duration>(std::chrono::milliseconds(request.timeout_ms), 0s, election_limit);
  for (PartitionOutcomes& topic : response.topics)
    for (auto& outcome : topic.partitions) co_await await_election(log_, topic.name, outcome, deadline);
  co_return response;
}

}  // namespace asterism::kafka
