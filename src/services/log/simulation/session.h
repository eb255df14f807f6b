// A Kafka client of the simulator's workloads.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/kafka/client.h"
#include "services/log/records/record_batch.h"

namespace asterism::simulation {

/// On one machine, with a connection to the node that it asked last.
class KafkaSession {
 public:
  /// Later versions of Fetch name topics by their ids.
  static constexpr int16_t fetch_version = 12;

  /// `patience`: for one request. `answered` counts the responses.
  KafkaSession(ClientView& cluster, size_t client, uint64_t seed, Duration patience, uint64_t& answered)
      : random(seed),
        cluster_(cluster),
        machine_(cluster.client_machine(client)),
        patience_(patience),
        answered_(answered) {}

  /// Errors: those of KafkaClient.
  template <class Response, class Request>
  Task<Result<Response>> ask(size_t node, Request request, int16_t version = kafka::KafkaClient::newest) {
    const Instant deadline = machine_.executor().now() + patience_;
    if (!connection_ || node != node_) {
      connection_.reset();
      node_ = node;
      CO_TRY(connection_,
             co_await kafka::KafkaClient::connect(machine_.network(), cluster_.address(node, "kafka"), deadline));
    }
    auto response = co_await connection_->ask<Response>(std::move(request), deadline, version);
    if (response)
      ++answered_;
    else
      connection_.reset();
    co_return response;
  }

  /// Asks the node for the partitions of the topic, without creating it.
  Task<Result<kafka::MetadataResponse>> describe(size_t node, std::string topic) {
    kafka::MetadataRequest request;
    request.topics.emplace().push_back({{}, topic});
    request.allow_auto_topic_creation = false;
    co_return co_await ask<kafka::MetadataResponse>(node, std::move(request));
  }

  /// After a pause, asks some node for the leaders of the topic's partitions. A partition without one keeps its entry.
  /// Returns the topic's id, if the node knows the topic.
  Task<std::optional<kafka::Uuid>> find_leaders(std::string topic, std::span<size_t> leaders) {
    co_await sleep_for(sim::random_between(random, 10ms, 200ms));
    const auto response = co_await describe(some_node(), topic);
    if (!response || response->topics.at(0).error != kafka::Error::none) co_return std::nullopt;
    for (const auto& each : response->topics[0].partitions) {
      ASSERT(each.index >= 0 && each.index < std::ssize(leaders));
      if (each.leader_id > 0) leaders[static_cast<size_t>(each.index)] = static_cast<size_t>(each.leader_id) - 1;
    }
    co_return response->topics[0].id;
  }

  /// Asks some node for the coordinator of a group or a transactional id.
  Task<std::optional<size_t>> find_coordinator(kafka::CoordinatorKind kind, std::string key) {
    const kafka::FindCoordinatorRequest request{.kind = kind, .keys = {key}};
    const auto response = co_await ask<kafka::FindCoordinatorResponse>(some_node(), request);
    if (!response || response->coordinators.at(0).error != kafka::Error::none) co_return std::nullopt;
    co_return static_cast<size_t>(response->coordinators[0].node_id) - 1;
  }

  /// Creates the topic with the default number of replicas, unless it exists.
  Task<Status> create_topic(std::string name, int32_t partitions) {
    return try_to_create({.topics = {{name, partitions, -1, {}, {}}}, .timeout_ms = 5000});
  }

  /// Repeats the request until all its topics exist. At the deadline, in simulation time, it returns the last error.
  Task<Status> create_topics(kafka::CreateTopicsRequest request, Instant deadline) {
    while (true) {
      const Status created = co_await try_to_create(request);
      if (created) co_return created;
      co_await sleep_for(100ms);
      if (cluster_.simulation().now() >= deadline) co_return created;
    }
  }

  /// Sends one batch outside transactions. None: the node has not answered.
  Task<std::optional<kafka::ProduceResponse::Partition>> produce(size_t node, std::string topic, int32_t partition,
                                                                 BytesView batch, Duration timeout) {
    const kafka::ProduceRequest request{.transactional_id = {},
                                        .acks = -1,
                                        .timeout_ms = static_cast<int32_t>(timeout / 1ms),
                                        .topics = {{topic, {{partition, {{batch}}}}}}};
    const auto response = co_await ask<kafka::ProduceResponse>(node, request);
    co_return response ? std::optional(response->topics.at(0).partitions.at(0)) : std::nullopt;
  }

  size_t some_node() { return cluster_.some_node(random); }

  sim::SeededRandom random;

 private:
  Task<Status> try_to_create(kafka::CreateTopicsRequest request) {
    CO_TRY(const auto response, co_await ask<kafka::CreateTopicsResponse>(some_node(), request));
    ASSERT(response.topics.size() == request.topics.size());
    for (const auto& topic : response.topics)
      if (topic.error != kafka::Error::none && topic.error != kafka::Error::topic_already_exists)
        co_return fail(ErrorCode::unavailable, "{}", topic.error_message.value_or(""));
    co_return Status();
  }

  ClientView& cluster_;
  sim::Machine& machine_;
  const Duration patience_;
  uint64_t& answered_;
  size_t node_ = 0;
  std::unique_ptr<kafka::KafkaClient> connection_;
};

struct FetchedBatch {
  kafka::RecordBatch header;
  std::vector<kafka::Record> records;
};

/// Decodes what a consumer has fetched. A malformed batch fails the verdict, and ends the list.
inline std::vector<FetchedBatch> decode_fetched(const kafka::Records& fetched, Verdict& verdict) {
  std::vector<FetchedBatch> batches;
  for (BytesView rest : fetched.pieces) {
    for (; !rest.empty(); rest.remove_prefix(batches.back().header.bytes)) {
      auto records = kafka::read_records(rest);
      if (!records) {
        verdict.fail("a consumer got " + records.error().to_string());
        return batches;
      }
      batches.push_back({*kafka::read_batch_header(rest), std::move(*records)});
    }
  }
  return batches;
}

}  // namespace asterism::simulation
