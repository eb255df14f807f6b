// Reaching the log of a cluster: connections to its brokers, and the partitions' leaders. For the commands about
// topics.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "engine/runtime/real/core.h"
#include "front/command/cluster_folder.h"
#include "services/log/kafka/client.h"

namespace CLI {
class App;
}

namespace asterism {

struct LogAccessOptions {
  std::string data = default_data_folder;
  std::string user, password_file;  // without a file, the terminal is asked
};
void add_access_options(CLI::App& command, LogAccessOptions& options);

/// Used by one core, which must outlive it, and so must the tasks of its calls.
class LogAccess {
 public:
  /// Where to read from, in any partition.
  struct Place {
    std::optional<int64_t> offset;
    int64_t time = kafka::earliest_timestamp;  // in milliseconds since 1970, or one of Kafka's special ones
    bool is_stable = false;                    // the partition counts as ending at its first open transaction
  };
  static constexpr const char* place_help =
      "start, end, an offset, 90s, 15m, 2h or 3d ago, or a time such as 2026-01-31T12:00 (UTC)";
  /// Errors: invalid_argument.
  Result<Place> parse_place(const std::string& text) const;

  /// Knows the nodes in the cluster's folder, and from the first answer on all others. Errors: not_found, unavailable,
  /// unauthorized, saying what to do.
  static Result<std::unique_ptr<LogAccess>> open(RealCore& core, const LogAccessOptions& options);

  /// Records of the answer live until that broker is asked again. Errors: those of KafkaClient.
  template <class Response, class Request>
  Task<Result<Response>> ask(Address broker, Request request, int16_t version = kafka::KafkaClient::newest) {
    CO_TRY(kafka::KafkaClient* const client, co_await connection(broker));
    auto response = co_await client->template ask<Response>(std::move(request), deadline(), version);
    if (!response) connections_.erase(broker);
    co_return response;
  }
  /// The first broker that can be reached, and no other: an unanswered request may still take effect.
  template <class Response, class Request>
  Task<Result<Response>> ask_any(Request request) {
    Result<Response> response = fail(ErrorCode::unavailable, "no node serves the log");
    for (const Address& broker : brokers_to_try()) {
      const auto reached = co_await connection(broker);
      if (reached) co_return co_await ask<Response>(broker, std::move(request));
      response = fail(reached.error());
    }
    co_return response;
  }

  struct Topic {
    std::string name;
    size_t replicas = 0;                          // that each partition has
    std::vector<std::optional<Address>> leaders;  // of each partition, where there is one
  };
  /// Errors: not_found, unless it is to be made as the first use by any client does.
  Task<Result<Topic>> find_topic(std::string name, bool create = false);
  Task<Result<std::vector<Topic>>> all_topics();
  /// Those that were up at the latest answer about topics.
  const std::vector<Address>& brokers() const { return brokers_; }

  /// The offset of that place in a partition; its end where nothing is so late. Asks again, and renews the topic, while
  /// the partition gets another leader.
  Task<Result<int64_t>> find_offset(Topic& topic, size_t partition, Place place);

 private:
  LogAccess(RealCore& core, std::unique_ptr<Network> network) : core_(core), network_(std::move(network)) {}
  Instant deadline() const;
  std::vector<Address> brokers_to_try() const;
  Task<Result<kafka::KafkaClient*>> connection(const Address& broker);
  Task<Result<int64_t>> ask_for_offset(const Topic& topic, size_t partition, Place place);
  Task<Result<std::vector<Topic>>> ask_for_topics(kafka::MetadataRequest request);

  RealCore& core_;
  std::unique_ptr<Network> network_;
  std::string user_, password_;  // empty without authentication
  std::vector<Address> brokers_;
  std::set<Address> known_;  // also those that are down
  std::map<Address, std::unique_ptr<kafka::KafkaClient>> connections_;
};

/// The broker's answer, as an error of a command: its own words where it has some.
Status check(kafka::Error error, const std::optional<std::string>& message = {});

}  // namespace asterism
