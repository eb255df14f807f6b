// asterism topic: the topics of the log.
#include <boost/json.hpp>

#include "front/command/ask_nodes.h"
#include "front/command/output.h"
#include "front/command/route_client.h"
#include "services/log/cli/commands.h"
#include "services/log/cli/log_command.h"

namespace asterism {
namespace {

namespace json = boost::json;

constexpr int32_t wait_ms = 20'000;  // less than a command waits for the answer

struct TopicOptions : LogAccessOptions {
  std::string name;
  int32_t partitions = -1;
  int16_t replicas = -1;
  std::vector<std::string> settings;
  bool json = false;
};

using Setting = std::pair<std::string, std::string>;

Result<std::vector<Setting>> parse_settings(const std::vector<std::string>& texts) {
  std::vector<Setting> settings;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    if (equals == std::string::npos)
      return fail(ErrorCode::invalid_argument, "'{}' sets nothing: write retention.ms=3600000", printable(text));
    settings.emplace_back(text.substr(0, equals), text.substr(equals + 1));
  }
  return settings;
}

void tell(const TopicOptions& options, const char* event, const char* words) {
  print_line(options.json ? JsonLine().text("event", event).text("topic", options.name).str()
                          : fmt::format("topic {} {}", printable(options.name), words));
}

Task<Status> list_topics(LogAccess& log, const TopicOptions& options) {
  CO_TRY(const auto topics, co_await log.all_topics());
  if (!options.json) print_line(dim(fmt::format("  {:40}{:>10}{:>10}", "topic", "partitions", "replicas")));
  for (const auto& topic : topics)
    print_line(options.json
                   ? JsonLine()
                         .text("topic", topic.name)
                         .number("partitions", static_cast<int64_t>(topic.leaders.size()))
                         .number("replicas", static_cast<int64_t>(topic.replicas))
                         .str()
                   : fmt::format("  {:40}{:>10}{:>10}", printable(topic.name), topic.leaders.size(), topic.replicas));
  co_return Status();
}

Task<Status> create(LogAccess& log, const TopicOptions& options) {
  CO_TRY(const auto settings, parse_settings(options.settings));
  kafka::CreateTopicsRequest request;
  request.topics.push_back({options.name, options.partitions, options.replicas, {}, {}});
  for (const auto& [name, value] : settings) request.topics[0].configs.push_back({name, value});
  request.timeout_ms = wait_ms;
  CO_TRY(const auto response, co_await log.ask_any<kafka::CreateTopicsResponse>(std::move(request)));
  for (const auto& topic : response.topics) CO_TRY_STATUS(check(topic.error, topic.error_message));
  tell(options, "topic_created", "is there");
  co_return Status();
}

/// Its offsets and open transactions, which are null while it has no leader.
Task<Result<json::object>> describe_partition(LogAccess& log, LogAccess::Topic& topic, size_t index) {
  json::object partition{{"partition", index}};
  for (const char* key : {"leader", "start", "end", "stable", "open_transactions", "compacted"})
    partition[key] = nullptr;
  if (!topic.leaders[index]) co_return partition;
  const Address leader = *topic.leaders[index];
  partition["leader"] = leader.to_string();
  CO_TRY(partition["start"], co_await log.find_offset(topic, index, {}));
  CO_TRY(partition["stable"],
         co_await log.find_offset(topic, index, {.offset = {}, .time = kafka::latest_timestamp, .is_stable = true}));
  CO_TRY(partition["end"], co_await log.find_offset(topic, index, {{}, kafka::latest_timestamp}));
  const kafka::DescribeProducersRequest request{.topics = {{topic.name, {static_cast<int32_t>(index)}}}};
  const auto response = co_await log.ask<kafka::DescribeProducersResponse>(leader, request);
  // The leader may have changed.
  if (!response || response->topics.size() != 1 || response->topics[0].partitions.size() != 1) co_return partition;
  const auto& described = response->topics[0].partitions[0];
  if (described.error != kafka::Error::none) co_return partition;
  partition["open_transactions"] =
      std::ranges::count_if(described.producers, [](const auto& each) { return each.transaction_start_offset >= 0; });
  partition["compacted"] = described.compacted_end;
  co_return partition;
}

Task<Status> show_topic(LogAccess& log, const TopicOptions& options) {
  CO_TRY(auto topic, co_await log.find_topic(options.name));
  kafka::DescribeConfigsRequest request;
  request.resources.push_back({kafka::ResourceKind::topic, options.name, {}});
  CO_TRY(const auto configs, co_await log.ask_any<kafka::DescribeConfigsResponse>(std::move(request)));
  json::object settings;
  for (const auto& resource : configs.resources) {
    CO_TRY_STATUS(check(resource.error, resource.error_message));
    for (const auto& config : resource.configs) settings[config.name] = config.value.value_or("");
  }
  json::array partitions;
  for (size_t i = 0; i < topic.leaders.size(); ++i) {
    CO_TRY(json::object partition, co_await describe_partition(log, topic, i));
    partitions.push_back(std::move(partition));
  }
  if (options.json) {
    print_line(json::serialize(json::object{
        {"topic", topic.name}, {"replicas", topic.replicas}, {"partitions", partitions}, {"settings", settings}}));
    co_return Status();
  }
  constexpr std::string_view row = "  {:>9}   {:24}{:>14}{:>14}{:>14}{:>19}{:>18}";
  print_line(dim(fmt::format(row, "partition", "leader", "first offset", "next offset", "last stable",
                             "open transactions", "compacted before")));
  const auto cell = [](const json::value& value) {
    return value.is_null() ? "-" : value.is_string() ? std::string(value.get_string()) : json::serialize(value);
  };
  for (const json::value& each : partitions)
    print_line(fmt::format(row, cell(each.at("partition")), cell(each.at("leader")), cell(each.at("start")),
                           cell(each.at("end")), cell(each.at("stable")), cell(each.at("open_transactions")),
                           cell(each.at("compacted"))));
  for (const auto& [name, value] : settings)
    print_line(fmt::format("  {:42}{}", std::string_view(name), printable(std::string_view(value.as_string()))));
  co_return Status();
}

Task<Status> set(LogAccess& log, const TopicOptions& options) {
  CO_TRY(const auto settings, parse_settings(options.settings));
  kafka::IncrementalAlterConfigsRequest request;
  request.resources.push_back({kafka::ResourceKind::topic, options.name, {}});
  for (const auto& [name, value] : settings)
    request.resources[0].configs.push_back(
        {name, value.empty() ? kafka::ConfigOperation::remove : kafka::ConfigOperation::set, value});
  CO_TRY(const auto response, co_await log.ask_any<kafka::IncrementalAlterConfigsResponse>(std::move(request)));
  for (const auto& resource : response.resources) CO_TRY_STATUS(check(resource.error, resource.error_message));
  tell(options, "topic_set", "is changed");
  co_return Status();
}

Task<Status> extend(LogAccess& log, const TopicOptions& options) {
  kafka::CreatePartitionsRequest request;
  request.topics.push_back({options.name, options.partitions, {}});
  request.timeout_ms = wait_ms;
  CO_TRY(const auto response, co_await log.ask_any<kafka::CreatePartitionsResponse>(std::move(request)));
  for (const auto& topic : response.topics) CO_TRY_STATUS(check(topic.error, topic.error_message));
  tell(options, "topic_extended", "has them");
  co_return Status();
}

Task<Status> remove_topic(LogAccess& log, const TopicOptions& options) {
  kafka::DeleteTopicsRequest request;
  request.topics.push_back({options.name, {}});
  request.timeout_ms = wait_ms;
  CO_TRY(const auto response, co_await log.ask_any<kafka::DeleteTopicsResponse>(std::move(request)));
  for (const auto& topic : response.topics) CO_TRY_STATUS(check(topic.error, topic.error_message));
  tell(options, "topic_deleted", "is deleted");
  co_return Status();
}

struct ReplicateOptions {
  std::string data = default_data_folder;
  std::vector<std::string> names;
  uint32_t replicas = 3;
  bool all = false, json = false;
};

Task<Status> replicate(RealCore& core, const ReplicateOptions& options) {
  if (options.names.empty() && !options.all) co_return fail(ErrorCode::invalid_argument, "name topics, or give --all");
  CO_TRY(RouteClient client, RouteClient::open(core, options.data, {.absent = "the nodes serve no log"}));
  RouteCall call{.path = "/log/replicate", .repeatable = true};
  call.body["names"] = json::array(options.names.begin(), options.names.end());
  call.body["all"] = options.all;
  call.body["replicas"] = options.replicas;
  CO_TRY(const json::object answer, co_await client.call(std::move(call)));
  const size_t raised = array_member(answer, "topics").size();
  if (options.json)
    print_line(json::serialize(answer));
  else if (raised == 0)
    print_line(fmt::format("no topic had fewer than {} replicas", options.replicas));
  else
    print_line(
        fmt::format("topics that get {} replicas, as far as there are machines: {}. asterism status warns until "
                    "they are copied",
                    options.replicas, raised));
  co_return Status();
}

void add_replicate(CLI::App& topic, Chosen& chosen) {
  auto options = std::make_shared<ReplicateOptions>();
  CLI::App* command = topic.add_subcommand("replicate", "Give topics more replicas");
  CLI::Option* names = command->add_option("names", options->names, "The topics, such as events");
  command->add_flag("--all", options->all, "All topics that have fewer")->excludes(names);
  command->add_option("--replicas", options->replicas, "Of each partition, at least (3)")->check(CLI::Range(1, 15));
  add_data_option(*command, options->data);
  command->add_flag("--json", options->json, "Print one line of JSON");
  when_chosen(*command, chosen, [options]() -> Status {
    RealCore core;
    return run_task(core, replicate(core, *options)).value_or(Status());
  });
}

}  // namespace

void add_topic(CLI::App& app, Chosen& chosen) {
  CLI::App* topic = app.add_subcommand("topic", "The topics of the log");
  topic->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, Task<Status> (*run)(LogAccess&, const TopicOptions&)) {
    auto options = std::make_shared<TopicOptions>();
    CLI::App* command = add_log_command(*topic, chosen, options, name, help, run);
    if (run != list_topics) command->add_option("name", options->name, "The topic, such as events")->required();
    return std::pair(command, options.get());
  };
  constexpr const char* settings_help = "Settings, such as retention.ms=3600000";
  add("list", "Show all topics", list_topics);
  const auto [creating, made] = add("create", "Make a topic", create);
  creating->add_option("--partitions", made->partitions, "How many (1, or the nodes' num_partitions)")
      ->check(CLI::Range(1, 10'000));
  creating->add_option("--replicas", made->replicas, "Of each partition (3, as soon as there are as many machines)")
      ->check(CLI::Range(1, 15));
  creating->add_option("settings", made->settings, settings_help);
  add("show", "Show a topic's partitions and settings", show_topic);
  const auto [setting, changed] = add("set", "Change settings of a topic", set);
  setting->add_option("settings", changed->settings, std::string(settings_help) + "; retention.ms= for the default")
      ->required();
  const auto [extending, extended] = add("extend", "Give a topic more partitions", extend);
  extending->add_option("partitions", extended->partitions, "How many it shall have")
      ->required()
      ->check(CLI::Range(1, 10'000));
  add_replicate(*topic, chosen);
  add("delete", "Delete a topic with its records", remove_topic);
}

}  // namespace asterism
