// Requests about producers and their transactions.
#include <algorithm>

#include "services/log/kafka/commit_offsets.h"
#include "services/log/kafka/error_codes.h"
#include "services/log/kafka/led_partition.h"
#include "services/log/name_pattern.h"

namespace asterism::kafka {

namespace {

using log::LogError;
using log::Transaction;

constexpr Duration producer_call_limit = 5s;
/// The first versions that know the errors PRODUCER_FENCED and TRANSACTION_ABORTABLE.
constexpr int16_t fenced_init_version = 4, fenced_version = 2, abortable_commit_version = 4;

template <class T>
Error transaction_code(const log::Answer<T>& answer, bool knows_fenced) {
  if (answer) return Error::none;
  if (answer.error() == LogError::producer_fenced && !knows_fenced) return Error::invalid_producer_epoch;
  return code_of(answer.error());
}

/// A marker to a group that cannot exist would never be acknowledged.
bool is_group_id(std::string_view id) { return !id.empty() && id.size() <= log::Coordinator::id_bytes_max; }

log::ProducerEpoch producer_of(const auto& request) {
  return {.id = request.producer_id, .epoch = request.producer_epoch};
}

OffsetCommitRequest plain_commit(TxnOffsetCommitRequest& request) {
  OffsetCommitRequest commit;
  commit.group_id = request.group_id;
  commit.generation_id = request.generation_id;
  commit.member_id = request.member_id;
  commit.group_instance_id = request.group_instance_id;
  for (auto& topic : request.topics) {
    auto& named = commit.topics.emplace_back();
    named.name = topic.name;
    named.partitions.reserve(topic.partitions.size());
    for (auto& each : topic.partitions) {
      auto& offset = named.partitions.emplace_back();
      offset.index = each.index;
      offset.offset = each.offset;
      offset.leader_epoch = each.leader_epoch;
      offset.metadata = std::move(each.metadata).value_or("");
    }
  }
  return commit;
}

/// Producers know fewer errors in TxnOffsetCommit than in other requests.
Error commit_code(Error error, int16_t version) {
  if (error == Error::producer_fenced) return Error::invalid_producer_epoch;
  if (error == Error::concurrent_transactions) return Error::coordinator_load_in_progress;
  if (error == Error::transaction_abortable && version < abortable_commit_version) return Error::invalid_txn_state;
  return error;
}

/// Those of the partitions that the client may see.
std::vector<TopicPartitions> name_partitions(const log::Topics& topics, const Client& client,
                                             const log::Participants& participants) {
  std::map<std::string_view, const log::Topic*> touched;
  for (const int64_t group : participants.partitions)
    if (const auto* topic = topics.topic_of(ShardId{static_cast<uint64_t>(group)})) touched[topic->name] = topic;
  std::vector<TopicPartitions> named;
  for (const auto& [name, topic] : touched) {
    if (!client.knows(name)) continue;
    named.push_back({topic->name, {}});
    for (size_t index = 0; index < topic->partitions.size(); ++index)
      if (std::ranges::binary_search(participants.partitions, static_cast<int64_t>(topic->partitions[index].value)))
        named.back().partitions.push_back(static_cast<int32_t>(index));
  }
  return named;
}

bool is_state_name(std::string_view name) {
  using enum Transaction::State;
  const auto has_name = [&](Transaction::State state) { return name == Transaction::name_of(state); };
  return name == "PrepareEpochFence" || name == "Dead" ||
         std::ranges::any_of(std::array{empty, ongoing, committing, aborting, committed, aborted}, has_name);
}

}  // namespace

Task<InitProducerIdResponse> Broker::serve(Client& client, InitProducerIdRequest request, int16_t version) {
  const Instant deadline = context().executor.now() + producer_call_limit;
  if (!request.transactional_id) {
    const auto producer = co_await log_.new_producer(deadline);
    if (!producer) co_return InitProducerIdResponse{.error = error_of(producer.error())};
    co_return InitProducerIdResponse{.producer_id = *producer, .producer_epoch = 0};
  }
  if (!client.may_transact(Permission::write, *request.transactional_id))
    co_return InitProducerIdResponse{.error = Error::transactional_id_authorization_failed};
  const auto producer = co_await log_.transactions().init(std::move(*request.transactional_id),
                                                          request.transaction_timeout_ms, producer_of(request));
  if (!producer) co_return InitProducerIdResponse{.error = transaction_code(producer, version >= fenced_init_version)};
  co_return InitProducerIdResponse{.producer_id = producer->id, .producer_epoch = producer->epoch};
}

/// Adds all partitions or none.
Task<AddPartitionsToTxnResponse> Broker::serve(Client& client, AddPartitionsToTxnRequest request, int16_t version) {
  AddPartitionsToTxnResponse response;
  const bool may_transact = client.may_transact(Permission::write, request.transactional_id);
  log::Participants participants;
  Error of_others = Error::none;
  for (const TopicPartitions& asked : request.topics) {
    auto& answered = response.topics.emplace_back(PartitionErrors{asked.name, {}});
    const log::Topic* topic = log_.topics().find(asked.name);
    for (const int32_t index : asked.partitions) {
      Error error = Error::none;
      if (!may_transact)
        error = Error::transactional_id_authorization_failed;
      else if (!client.may(Permission::write, asked.name) || asked.name == log::offsets_topic)
        error = Error::topic_authorization_failed;
      else if (topic == nullptr || index < 0 || static_cast<size_t>(index) >= topic->partitions.size())
        error = Error::unknown_topic_or_partition;
      else
        participants.partitions.push_back(static_cast<int64_t>(topic->partitions[static_cast<size_t>(index)].value));
      if (error != Error::none) of_others = Error::operation_not_attempted;
      answered.partitions.push_back({index, error});
    }
  }
  if (of_others == Error::none && !participants.empty()) {
    const auto added =
        co_await log_.transactions().add(request.transactional_id, producer_of(request), std::move(participants));
    of_others = transaction_code(added, version >= fenced_version);
  }
  for (auto& topic : response.topics)
    for (auto& each : topic.partitions)
      if (each.error == Error::none) each.error = of_others;
  co_return response;
}

Task<AddOffsetsToTxnResponse> Broker::serve(Client& client, AddOffsetsToTxnRequest request, int16_t version) {
  if (!client.may_transact(Permission::write, request.transactional_id))
    co_return AddOffsetsToTxnResponse{.error = Error::transactional_id_authorization_failed};
  if (!client.may_in_group(Permission::read, request.group_id))
    co_return AddOffsetsToTxnResponse{.error = Error::group_authorization_failed};
  if (!is_group_id(request.group_id)) co_return AddOffsetsToTxnResponse{.error = Error::invalid_group_id};
  const auto added =
      co_await log_.transactions().add(request.transactional_id, producer_of(request), {.groups = {request.group_id}});
  co_return AddOffsetsToTxnResponse{.error = transaction_code(added, version >= fenced_version)};
}

Task<TxnOffsetCommitResponse> Broker::serve(Client& client, TxnOffsetCommitRequest request, int16_t version) {
  TxnOffsetCommitResponse response;
  if (!client.may_transact(Permission::write, request.transactional_id)) {
    for (const auto& topic : request.topics) {
      auto& answered = response.topics.emplace_back(PartitionErrors{topic.name, {}});
      for (const auto& each : topic.partitions)
        answered.partitions.push_back({each.index, Error::transactional_id_authorization_failed});
    }
    co_return response;
  }
  const auto admit = [&] {
    return log_.transactions().admit(request.transactional_id, producer_of(request), {.groups = {request.group_id}},
                                     version >= adding_offset_commit_version);
  };
  const log::Coordinator::InTransaction transaction{.producer = request.producer_id, .admit = admit};
  const OffsetCommitResponse held = co_await commit_offsets(log_, client, plain_commit(request), &transaction);
  for (const auto& topic : held.topics) {
    auto& answered = response.topics.emplace_back(PartitionErrors{topic.name, {}});
    for (const auto& each : topic.partitions)
      answered.partitions.push_back({each.index, commit_code(each.error, version)});
  }
  co_return response;
}

Task<EndTxnResponse> Broker::serve(Client& client, EndTxnRequest request, int16_t version) {
  if (!client.may_transact(Permission::write, request.transactional_id))
    co_return EndTxnResponse{.error = Error::transactional_id_authorization_failed};
  const auto next = co_await log_.transactions().end(request.transactional_id, producer_of(request), request.committed,
                                                     version >= bumping_end_version);
  if (!next) co_return EndTxnResponse{.error = transaction_code(next, version >= fenced_version)};
  co_return EndTxnResponse{.producer_id = next->id, .producer_epoch = next->epoch};
}

// For operators.

/// Aborts a transaction in one partition, for the case that its coordinator has lost it.
Task<WriteTxnMarkersResponse> Broker::serve(Client& client, WriteTxnMarkersRequest request, int16_t) {
  WriteTxnMarkersResponse response;
  const Instant deadline = context().executor.now() + producer_call_limit;
  for (const auto& marker : request.markers) {
    auto& marked = response.markers.emplace_back(WriteTxnMarkersResponse::Marker{marker.producer_id, {}});
    for (const TopicPartitions& asked : marker.topics) {
      auto& answered = marked.topics.emplace_back(PartitionErrors{asked.name, {}});
      for (const int32_t index : asked.partitions) {
        std::shared_ptr<log::Partition> partition;
        Error error =
            find_led(log_, client, Permission::drop, log_.topics().find(asked.name), index, no_epoch, partition);
        if (error == Error::none && marker.committed) error = Error::invalid_request;
        if (error == Error::none &&
            !partition->producers().has_open_transaction(marker.producer_id, marker.producer_epoch))
          error = Error::invalid_producer_epoch;
        if (error == Error::none) {
          const Marker aborts{.producer = marker.producer_id, .epoch = marker.producer_epoch};
          error = transaction_code(co_await partition->end_transaction(aborts, deadline), true);
        }
        answered.partitions.push_back({index, error});
      }
    }
  }
  co_return response;
}

Task<DescribeTransactionsResponse> Broker::serve(Client& client, DescribeTransactionsRequest request, int16_t) {
  DescribeTransactionsResponse response;
  Slicer slicer;
  co_await drop_repeats(request.transactional_ids, std::identity());
  Error unreachable = Error::none;  // once a coordinator has not answered, the request does not wait for more
  for (const std::string& id : request.transactional_ids) {
    co_await slicer.after_item();
    auto& answered = response.transactions.emplace_back();
    answered.transactional_id = id;
    answered.error =
        client.may_transact(Permission::describe, id) ? unreachable : Error::transactional_id_authorization_failed;
    if (answered.error != Error::none) continue;
    const auto found = co_await log_.transactions().describe(id);
    if (!found) {
      const bool is_unknown = found.error() == LogError::unknown_transactional_id;
      answered.error = is_unknown ? Error::transactional_id_not_found : code_of(found.error());
      if (found.error() == LogError::not_coordinator) unreachable = answered.error;
      continue;
    }
    answered.state = Transaction::name_of(found->state);
    answered.timeout_ms = found->timeout_ms;
    answered.start_time_ms = found->state == Transaction::State::empty ? -1 : found->began_ms;
    answered.producer_id = found->producer.id;
    answered.producer_epoch = found->producer.epoch;
    answered.topics = name_partitions(log_.topics(), client, found->participants);
  }
  co_return response;
}

/// Clients ask every node: each names the ids that it coordinates.
Task<ListTransactionsResponse> Broker::serve(Client& client, ListTransactionsRequest request, int16_t) {
  ListTransactionsResponse response;
  const std::set<std::string, std::less<>> states(request.states.begin(), request.states.end());
  const std::set<int64_t> producers(request.producer_ids.begin(), request.producer_ids.end());
  std::ranges::remove_copy_if(states, std::back_inserter(response.unknown_states), is_state_name);
  Result<log::NamePattern> matches = [](const std::string&) { return true; };
  if (request.id_pattern && !request.id_pattern->empty()) matches = log::compile_pattern(*request.id_pattern);
  if (!matches) {
    response.error = Error::invalid_regular_expression;
    co_return response;
  }
  const int64_t now_ms = context().clock.wall_now().us / 1000;
  const auto listed = co_await log_.transactions().list([&](const Transaction& transaction) {
    const char* state = Transaction::name_of(transaction.state);
    if (!states.empty() && !states.contains(state)) return;
    if (!producers.empty() && !producers.contains(transaction.producer.id)) return;
    if (request.duration_ms >= 0 && (transaction.is_idle() || now_ms - transaction.began_ms <= request.duration_ms))
      return;
    if ((*matches)(transaction.id) && client.may_transact(Permission::describe, transaction.id))
      response.transactions.push_back({transaction.id, transaction.producer.id, state});
  });
  response.error = transaction_code(listed, true);
  co_return response;
}

}  // namespace asterism::kafka
