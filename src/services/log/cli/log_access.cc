#include "services/log/cli/log_access.h"

#include <CLI/CLI.hpp>
#include <algorithm>

#include "engine/base/parse_as.h"
#include "engine/runtime/real/named_network.h"
#include "engine/runtime/real/process.h"
#include "engine/runtime/real/terminal.h"
#include "front/access/scram.h"
#include "front/command/command.h"
#include "front/command/open_cluster.h"
#include "front/command/output.h"
#include "front/command/since.h"

namespace asterism {

constexpr Duration answer_limit = 30s, try_again_after = 100ms;

void add_access_options(CLI::App& command, LogAccessOptions& options) {
  add_data_option(command, options.data);
  command.add_option("--user", options.user, "Log in as this role");
  command.add_option("--password-file", options.password_file,
                     "File with the password in its first line; without it the terminal is asked");
}

Result<std::unique_ptr<LogAccess>> LogAccess::open(RealCore& core, const LogAccessOptions& options) {
  TRY(auto service,
      open_service(core, options.data, "kafka", "do not serve the log: asterism up --kafka-port 9092 turns it on"));
  const bool asks = service.nodes.front().authentication && !server_login() && options.password_file.empty();
  if (asks && !options.user.empty() && !(is_terminal(0) && is_terminal(2)))  // standard input may hold records
    return fail(ErrorCode::invalid_argument, "--user needs --password-file FILE where there is no terminal to ask on");
  TRY(const Login login, choose_login(service.nodes.front(), options.data, options.user, options.password_file));
  // Nodes may tell their clients host names.
  std::unique_ptr<Network> network = service.tls ? std::move(service.tls) : make_named_network(core);
  std::unique_ptr<LogAccess> access(new LogAccess(core, std::move(network)));
  for (const NodeConfig& node : service.nodes) access->brokers_.push_back(node.service_address("kafka"));
  access->user_ = login.user;
  access->password_ = login.password;
  return access;
}

Instant LogAccess::deadline() const { return core_.executor().now() + answer_limit; }

std::vector<Address> LogAccess::brokers_to_try() const {
  std::vector<Address> all = brokers_;
  for (const Address& broker : known_)
    if (std::ranges::find(brokers_, broker) == brokers_.end()) all.push_back(broker);
  return all;
}

Task<Result<kafka::KafkaClient*>> LogAccess::connection(const Address& broker) {
  auto& known = connections_[broker];
  if (!known) {
    auto made = co_await kafka::KafkaClient::connect(*network_, broker, deadline());
    Status ready = made ? Status() : Status(fail(made.error()));
    if (ready && !user_.empty()) ready = co_await (*made)->log_in(user_, password_, deadline());
    if (!ready) co_return fail(ready.error().code, "{}: {}", broker.to_string(), ready.error().message);
    known = std::move(*made);
  }
  co_return known.get();
}

Task<Result<std::vector<LogAccess::Topic>>> LogAccess::ask_for_topics(kafka::MetadataRequest request) {
  // Unlike in ask_any, the next broker is asked when one dies before it answers: Metadata may be repeated.
  Result<kafka::MetadataResponse> answer = fail(ErrorCode::unavailable, "no node serves the log");
  for (const Address& broker : brokers_to_try()) {
    answer = co_await ask<kafka::MetadataResponse>(broker, request);
    if (answer) break;
  }
  CO_TRY(const auto response, std::move(answer));
  std::map<int32_t, Address> places;
  known_.insert(brokers_.begin(), brokers_.end());
  brokers_.clear();
  for (const auto& broker : response.brokers) {
    places[broker.node_id] = {broker.host, static_cast<uint16_t>(broker.port)};
    brokers_.push_back(places[broker.node_id]);
  }
  std::vector<Topic> topics;
  for (const auto& found : response.topics) {
    const std::string name = found.name.value_or("");
    if (found.error == kafka::Error::unknown_topic_or_partition)
      co_return fail(ErrorCode::not_found, "there is no topic {}", printable(name));
    CO_TRY_STATUS(check(found.error));
    Topic& topic = topics.emplace_back();
    topic.name = name;
    topic.leaders.resize(found.partitions.size());
    for (const auto& partition : found.partitions) {
      topic.replicas = partition.replicas.size();
      if (auto leader = places.find(partition.leader_id); leader != places.end())
        topic.leaders.at(static_cast<size_t>(partition.index)) = leader->second;
    }
  }
  co_return topics;
}

Task<Result<LogAccess::Topic>> LogAccess::find_topic(std::string name, bool create) {
  kafka::MetadataRequest request;
  request.topics.emplace().push_back({{}, name});
  request.allow_auto_topic_creation = create;
  CO_TRY(auto topics, co_await ask_for_topics(std::move(request)));
  if (topics.empty()) co_return fail(ErrorCode::not_found, "there is no topic {}", printable(name));
  co_return std::move(topics.front());
}

Task<Result<std::vector<LogAccess::Topic>>> LogAccess::all_topics() { return ask_for_topics({}); }

Result<LogAccess::Place> LogAccess::parse_place(const std::string& text) const {
  if (text == "start") return Place{{}, kafka::earliest_timestamp};
  if (text == "end") return Place{{}, kafka::latest_timestamp};
  if (const auto offset = parse_as<int64_t>(text); offset && *offset >= 0) return Place{offset};
  const auto since = parse_since(text, core_.clock().wall_now().us);
  if (!since) return fail(ErrorCode::invalid_argument, "'{}' is none of: {}", printable(text), place_help);
  return Place{{}, std::max<int64_t>(*since / 1000, 0)};
}

Task<Result<int64_t>> LogAccess::ask_for_offset(const Topic& topic, size_t partition, Place place) {
  const auto& leader = topic.leaders.at(partition);
  if (!leader) co_return fail(ErrorCode::unavailable, "partition {} has no leader", partition);
  kafka::ListOffsetsRequest request;
  request.topics.push_back({topic.name, {{static_cast<int32_t>(partition), -1, place.time}}});
  if (place.is_stable) request.isolation_level = kafka::read_committed;
  CO_TRY(const auto response, co_await ask<kafka::ListOffsetsResponse>(*leader, request));
  if (response.topics.size() != 1 || response.topics[0].partitions.size() != 1)
    co_return fail(ErrorCode::corrupt, "the log answered something else");
  CO_TRY_STATUS(check(response.topics[0].partitions[0].error));
  co_return response.topics[0].partitions[0].offset;
}

Task<Result<int64_t>> LogAccess::find_offset(Topic& topic, size_t partition, Place place) {
  if (place.offset) co_return *place.offset;
  const Instant give_up = deadline();
  while (true) {
    const auto found = co_await ask_for_offset(topic, partition, place);
    if (found && (*found >= 0 || place.time == kafka::latest_timestamp)) co_return *found;
    if (found) {
      place.time = kafka::latest_timestamp;
      continue;
    }
    if (core_.executor().now() >= give_up) co_return fail(found.error());
    co_await sleep_for(try_again_after);
    CO_TRY(topic, co_await find_topic(topic.name));
  }
}

Status check(kafka::Error error, const std::optional<std::string>& message) {
  if (error == kafka::Error::none) return {};
  if (message && !message->empty()) return fail(ErrorCode::invalid_argument, "{}", printable(*message));
  switch (error) {
    case kafka::Error::unknown_topic_or_partition:
      return fail(ErrorCode::not_found, "there is no such topic or partition");
    case kafka::Error::message_too_large:
      return fail(ErrorCode::too_large, "a record is larger than the topic's max.message.bytes");
    case kafka::Error::topic_authorization_failed:
    case kafka::Error::group_authorization_failed:
      return fail(ErrorCode::unauthorized, "this user may not do that: see asterism user grant");
    case kafka::Error::invalid_topic:
      return fail(
          ErrorCode::invalid_argument,
          "a topic's name has 1 to 249 of A-Z a-z 0-9 . _ - and is none of Kafka's own, such as __consumer_offsets");
    case kafka::Error::invalid_timestamp:
      return fail(ErrorCode::invalid_argument, "a record's time is outside the topic's message.timestamp settings");
    case kafka::Error::invalid_group_id:
      return fail(ErrorCode::invalid_argument, "a group's name has 1 to 255 bytes");
    case kafka::Error::coordinator_not_available:
      return fail(ErrorCode::unavailable, "consumer groups have no coordinator: see asterism status");
    case kafka::Error::group_id_not_found:
      return fail(ErrorCode::not_found, "there is no such group");
    case kafka::Error::non_empty_group:
    case kafka::Error::unknown_member_id:
      return fail(ErrorCode::unavailable, "the group has members: stop them first");
    case kafka::Error::offset_out_of_range:
      return fail(ErrorCode::not_found, "the records from there on are gone");
    default:
      return fail(ErrorCode::internal, "the log answered with Kafka's error {}", static_cast<int>(error));
  }
}

}  // namespace asterism
