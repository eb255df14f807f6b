// A Kafka client of the simulator's workloads.
#pragma once

#include "front/simulation/workload.h"
#include "services/log/kafka/client.h"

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

  /// Creates the topic with the default number of replicas, unless it exists.
  Task<Status> create_topic(std::string name, int32_t partitions) {
    const kafka::CreateTopicsRequest request{.topics = {{name, partitions, -1, {}, {}}}, .timeout_ms = 5000};
    CO_TRY(const auto response, co_await ask<kafka::CreateTopicsResponse>(some_node(), request));
    const kafka::Error error = response.topics.at(0).error;
    if (error == kafka::Error::none || error == kafka::Error::topic_already_exists) co_return Status();
    co_return fail(ErrorCode::unavailable, "{}", response.topics[0].error_message.value_or(""));
  }

  size_t some_node() { return cluster_.some_node(random); }

  sim::SeededRandom random;

 private:
  ClientView& cluster_;
  sim::Machine& machine_;
  const Duration patience_;
  uint64_t& answered_;
  size_t node_ = 0;
  std::unique_ptr<kafka::KafkaClient> connection_;
};

}  // namespace asterism::simulation
