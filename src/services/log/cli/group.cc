// asterism group: the consumer groups and share groups of the log.
#include "front/command/output.h"
#include "services/log/cli/commands.h"
#include "services/log/cli/log_command.h"
#include "services/log/groups/consumer_protocol.h"

namespace asterism {
namespace {

constexpr Duration coordinator_patience = 30s, coordinator_pause = 100ms;

struct GroupOptions : LogAccessOptions {
  std::string group, topic, to;
  bool json = false;
};

Task<Result<Address>> find_coordinator(LogAccess& log, std::string group) {
  kafka::FindCoordinatorRequest request;
  request.keys.push_back(std::move(group));
  CO_TRY(const auto response, co_await log.ask_any<kafka::FindCoordinatorResponse>(std::move(request)));
  if (response.coordinators.size() != 1) co_return fail(ErrorCode::corrupt, "the log answered something else");
  const auto& found = response.coordinators[0];
  CO_TRY_STATUS(check(found.error, found.error_message));
  co_return Address{found.host, static_cast<uint16_t>(found.port)};
}

kafka::Error first_error(const kafka::OffsetCommitResponse& response) {
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      if (partition.error != kafka::Error::none) return partition.error;
  return kafka::Error::none;
}

kafka::Error first_error(const kafka::AlterShareGroupOffsetsResponse& response) {
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      if (partition.error != kafka::Error::none) return partition.error;
  return response.error;
}

kafka::Error first_error(const auto& response) {
  return response.groups.empty() ? kafka::Error::none : response.groups[0].error;
}

/// Asks again while the group gets another coordinator, so the request must be one that may be repeated.
template <class Response, class Request>
Task<Result<Response>> ask_coordinator(LogAccess& log, std::string group, Request request) {
  const Executor& executor = co_await current_executor();
  const Instant give_up = executor.now() + coordinator_patience;
  while (true) {
    CO_TRY(const Address coordinator, co_await find_coordinator(log, group));
    auto response = co_await log.ask<Response>(coordinator, request);
    const kafka::Error error = response ? first_error(*response) : kafka::Error::none;
    const bool has_moved =
        error == kafka::Error::not_coordinator || error == kafka::Error::coordinator_load_in_progress;
    const bool has_died =
        !response && (response.error().code == ErrorCode::unavailable || response.error().code == ErrorCode::closed);
    if ((!has_moved && !has_died) || executor.now() >= give_up) {
      CO_TRY_STATUS(check(error));
      co_return response;
    }
    co_await sleep_for(coordinator_pause);
  }
}

Task<Status> list_groups(LogAccess& log, const GroupOptions& options) {
  CO_TRY(std::ignore, co_await log.all_topics());  // makes all brokers known
  if (!options.json) print_line(dim(fmt::format("  {:40}{:22}{}", "group", "state", "type")));
  for (const Address& broker : std::vector<Address>(log.brokers())) {
    CO_TRY(const auto response, co_await log.ask<kafka::ListGroupsResponse>(broker, kafka::ListGroupsRequest{}));
    CO_TRY_STATUS(check(response.error));
    for (const auto& group : response.groups)
      print_line(
          options.json
              ? JsonLine().text("group", group.id).text("state", group.state).text("type", group.type).str()
              : fmt::format("  {:40}{:22}{}", printable(group.id), printable(group.state), printable(group.type)));
  }
  co_return Status();
}

/// The member that reads each partition of each topic.
using Readers = std::map<std::pair<std::string, int32_t>, std::string>;

using DescribedGroup = kafka::DescribeGroupsResponse::Group;

Task<Result<DescribedGroup>> describe_group(LogAccess& log, const GroupOptions& options) {
  kafka::DescribeGroupsRequest request;
  request.groups.push_back(options.group);
  CO_TRY(const auto response,
         co_await ask_coordinator<kafka::DescribeGroupsResponse>(log, options.group, std::move(request)));
  if (response.groups.size() != 1) co_return fail(ErrorCode::corrupt, "the log answered something else");
  co_return response.groups[0];
}

bool is_share_group(const DescribedGroup& group) {
  return group.state == "Dead" && group.protocol_type == log::share_group_type;
}

Readers readers_of(const DescribedGroup& group) {
  Readers readers;
  for (const auto& member : group.members) {
    // The members of Kafka Connect and others have no partitions.
    const auto assignment = log::decode_payload<log::ConsumerAssignment>(member.assignment);
    if (!assignment) continue;
    for (const log::NamedPartitions& each : assignment->partitions)
      for (const int32_t partition : each.indexes)
        readers[{each.topic, partition}] = fmt::format("{} {}", member.client_id, member.client_host);
  }
  return readers;
}

Task<Status> show_share_group(LogAccess& log, const GroupOptions& options) {
  kafka::ShareGroupDescribeRequest describe;
  describe.groups.push_back(options.group);
  CO_TRY(const auto described,
         co_await ask_coordinator<kafka::ShareGroupDescribeResponse>(log, options.group, describe));
  std::map<std::string, int64_t> members;  // by topic
  for (const auto& group : described.groups)
    for (const auto& member : group.members)
      for (const std::string& topic : member.subscribed_topic_names) ++members[topic];
  const kafka::DescribeShareGroupOffsetsRequest request{{{options.group}}};
  CO_TRY(const auto offsets,
         co_await ask_coordinator<kafka::DescribeShareGroupOffsetsResponse>(log, options.group, request));
  if (!options.json)
    print_line(
        dim(fmt::format("  {:32}{:>9}{:>14}{:>12}{:>10}", "topic", "partition", "done before", "behind", "members")));
  for (const auto& group : offsets.groups)
    for (const auto& topic : group.topics)
      for (const auto& each : topic.partitions)
        print_line(options.json ? JsonLine()
                                      .text("topic", topic.name)
                                      .number("partition", each.index)
                                      .number("start", each.start_offset)
                                      .number("lag", each.lag)
                                      .number("members", members[topic.name])
                                      .str()
                                : fmt::format("  {:32}{:>9}{:>14}{:>12}{:>10}", printable(topic.name), each.index,
                                              each.start_offset, each.lag < 0 ? "-" : std::to_string(each.lag),
                                              members[topic.name]));
  co_return Status();
}

Task<Status> show_group(LogAccess& log, const GroupOptions& options) {
  CO_TRY(const DescribedGroup described, co_await describe_group(log, options));
  if (is_share_group(described)) co_return co_await show_share_group(log, options);
  if (described.state == "Dead") co_return fail(ErrorCode::not_found, "there is no group {}", printable(options.group));
  Readers readers = readers_of(described);
  kafka::OffsetFetchRequest request;
  request.groups.push_back({options.group, {}});
  CO_TRY(const auto response,
         co_await ask_coordinator<kafka::OffsetFetchResponse>(log, options.group, std::move(request)));
  std::map<std::pair<std::string, int32_t>, int64_t> committed;
  for (const auto& [place, reader] : readers) committed[place] = -1;
  for (const auto& group : response.groups)
    for (const auto& topic : group.topics)
      for (const auto& partition : topic.partitions) committed[{topic.name, partition.index}] = partition.offset;
  if (!options.json)
    print_line(dim(fmt::format("  {:32}{:>9}{:>14}{:>14}{:>14}{:>12}  {}", "topic", "partition", "next to read",
                               "next offset", "last stable", "behind", "read by")));
  std::optional<LogAccess::Topic> topic;
  for (const auto& [place, next] : committed) {
    const auto& [name, partition] = place;
    if (!topic || topic->name != name) {
      CO_TRY(topic, co_await log.find_topic(name));
    }
    CO_TRY(const int64_t stable,
           co_await log.find_offset(*topic, static_cast<size_t>(partition),
                                    {.offset = {}, .time = kafka::latest_timestamp, .is_stable = true}));
    CO_TRY(const int64_t end,
           co_await log.find_offset(*topic, static_cast<size_t>(partition), {{}, kafka::latest_timestamp}));
    const int64_t behind = next < 0 ? end : end - next;
    const std::string reader = readers[place];
    print_line(options.json ? JsonLine()
                                  .text("topic", name)
                                  .number("partition", partition)
                                  .number("committed", next)
                                  .number("end", end)
                                  .number("stable", stable)
                                  .number("lag", behind)
                                  .text("reader", reader)
                                  .str()
                            : fmt::format("  {:32}{:>9}{:>14}{:>14}{:>14}{:>12}  {}", printable(name), partition,
                                          next < 0 ? "-" : std::to_string(next), end, stable, behind,
                                          reader.empty() ? "-" : printable(reader)));
  }
  co_return Status();
}

Task<Status> reset(LogAccess& log, const GroupOptions& options) {
  CO_TRY(const auto place, log.parse_place(options.to));
  CO_TRY(auto topic, co_await log.find_topic(options.topic));
  kafka::OffsetCommitRequest request;
  request.group_id = options.group;
  auto& committed = request.topics.emplace_back();
  committed.name = options.topic;
  for (size_t i = 0; i < topic.leaders.size(); ++i) {
    CO_TRY(const int64_t offset, co_await log.find_offset(topic, i, place));
    committed.partitions.push_back({static_cast<int32_t>(i), offset, -1, ""});
  }
  CO_TRY(const DescribedGroup described, co_await describe_group(log, options));
  if (is_share_group(described)) {
    kafka::AlterShareGroupOffsetsRequest alter{options.group, {{options.topic, {}}}};
    for (const auto& each : committed.partitions) alter.topics[0].partitions.push_back({each.index, each.offset});
    CO_TRY_STATUS(
        co_await ask_coordinator<kafka::AlterShareGroupOffsetsResponse>(log, options.group, std::move(alter)));
  } else {
    CO_TRY_STATUS(co_await ask_coordinator<kafka::OffsetCommitResponse>(log, options.group, std::move(request)));
  }
  print_line(options.json ? JsonLine().text("event", "group_reset").text("group", options.group).str()
                          : fmt::format("group {} goes on from there", printable(options.group)));
  co_return Status();
}

Task<Status> remove_group(LogAccess& log, const GroupOptions& options) {
  kafka::DeleteGroupsRequest request;
  request.groups.push_back(options.group);
  CO_TRY_STATUS(co_await ask_coordinator<kafka::DeleteGroupsResponse>(log, options.group, std::move(request)));
  print_line(options.json ? JsonLine().text("event", "group_deleted").text("group", options.group).str()
                          : fmt::format("group {} is deleted", printable(options.group)));
  co_return Status();
}

}  // namespace

void add_group(CLI::App& app, Chosen& chosen) {
  CLI::App* group =
      app.add_subcommand("group", "The groups of consumers that share the partitions or records of topics");
  group->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, Task<Status> (*run)(LogAccess&, const GroupOptions&)) {
    auto options = std::make_shared<GroupOptions>();
    CLI::App* command = add_log_command(*group, chosen, options, name, help, run);
    if (run != list_groups)
      command->add_option("group", options->group, "Its name, as its consumers give it")->required();
    return std::pair(command, options.get());
  };
  add("list", "Show all groups", list_groups);
  add("show", "Show how far a group has read, and each partition's consumer", show_group);
  const auto [command, options] = add("reset", "Have a group without members go on from another place", reset);
  command->add_option("topic", options->topic, "The topic that it reads")->required();
  command->add_option("--to", options->to, LogAccess::place_help)->required();
  add("delete", "Forget a group without members", remove_group);
}

}  // namespace asterism
