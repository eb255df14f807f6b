#include "services/log/service/log_report.h"

#include <boost/json.hpp>

#include "engine/base/utf8.h"
#include "engine/runtime/slices.h"
#include "engine/runtime/task_group.h"
#include "services/log/shares/share_partition.h"

namespace asterism::log {

namespace json = boost::json;

namespace {

constexpr RpcMethod log_leads = 200;  // what a node leads of the log, as JSON

/// By topic's name and partition.
using Ends = std::map<std::pair<std::string, int64_t>, int64_t>;

constexpr uint64_t reported_partition_work = 20;

Task<Ends> ends_of(const std::vector<json::object>& reports) {
  Ends ends;
  Slicer slicer;
  for (const json::object& report : reports)
    for (const json::value& partition : report.at("partitions").as_array()) {
      co_await slicer.after(reported_partition_work);
      ends[{std::string(partition.at("topic").as_string()), partition.at("index").as_int64()}] =
          partition.at("end").as_int64();
    }
  co_return ends;
}

/// With its lag in the topics that `counts` accepts.
json::object describe(const json::value& group, const Ends& ends, const LogReport::TopicFilter& counts) {
  int64_t lag = 0;
  json::array topics;
  for (const json::value& offset : group.at("offsets").as_array()) {
    const std::string topic(offset.at("topic").as_string());
    if (!counts(topic)) continue;
    const auto end = ends.find({topic, offset.at("index").as_int64()});
    // An offset below 0 names no record.
    const int64_t next = offset.at("offset").as_int64();
    if (end != ends.end() && next >= 0) lag += std::max<int64_t>(0, end->second - next);
    if (topics.empty() || topics.back() != json::string(topic)) topics.emplace_back(topic);
  }
  json::object described{{"name", group.at("name")},
                         {"state", group.at("state")},
                         {"members", group.at("members")},
                         {"topics", std::move(topics)},
                         {"lag", lag}};
  if (group.at("share").as_bool()) described["share"] = true;
  return described;
}

/// Lies as far before the partition's end as the share group has records left.
int64_t share_position(const PartitionOffset& stored) {
  const SharePartition state(static_cast<uint64_t>(stored.offset), stored.metadata);
  return static_cast<int64_t>(state.next() - state.pending());
}

}  // namespace

LogReport::LogReport(PartitionedLog& log) : log_(log) {
  log.context().member.rpc.handle(log_leads, [this](RpcRequest) -> Task<Result<Bytes>> {
    const json::object report = co_await own();
    co_return json::serialize(report);
  });
}

/// Only what it leads: others may not have everything yet.
Task<json::object> LogReport::own() {
  json::array partitions, groups;
  for (const auto& [name, topic] : log_.topics().all()) {
    if (partitions.size() >= Topics::partitions_max) break;
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      const auto partition = log_.partition(topic.partitions[i]);
      if (partition == nullptr || !partition->leads()) continue;
      partitions.push_back({{"topic", name},
                            {"index", static_cast<int64_t>(i)},
                            {"start", static_cast<int64_t>(partition->start())},
                            {"end", static_cast<int64_t>(partition->end())},
                            {"stable", static_cast<int64_t>(partition->stable_end())},
                            {"transactions", partition->producers().open_transactions().size()},
                            {"compacted", static_cast<int64_t>(partition->compacted().end())},
                            {"bytes", static_cast<int64_t>(partition->stored_bytes())}});
    }
  }
  size_t offset_bytes = 0;
  for (const auto& coordinator : log_.coordinators()) {
    std::vector<ListedGroup> found;
    if (!coordinator->leads() || co_await coordinator->list(found, groups_most) != LogError::none) continue;
    for (const auto& group : found) {
      if (groups.size() >= groups_most || offset_bytes >= offset_bytes_most) break;
      const auto described = co_await coordinator->describe(group.id);
      const auto committed = co_await coordinator->offsets({.group_id = group.id, .is_share = described.is_share});
      offset_bytes += Coordinator::bytes_of(committed);
      json::array offsets;
      for (const auto& topic : committed.topics)
        for (const auto& partition : topic.partitions)
          offsets.push_back({{"topic", topic.name},
                             {"index", static_cast<int64_t>(partition.index)},
                             {"offset", described.is_share ? share_position(partition) : partition.offset}});
      groups.push_back({{"name", to_utf8(group.id)},
                        {"share", described.is_share},
                        {"state", group.state},
                        {"members", described.members.size()},
                        {"offsets", std::move(offsets)}});
    }
  }
  co_return json::object{{"partitions", std::move(partitions)}, {"groups", std::move(groups)}};
}

Task<std::vector<json::object>> LogReport::gather(Instant deadline) {
  ServiceContext& context = log_.context();
  std::vector<json::object> reports;
  TaskGroup asking(context.executor);
  for (const NodeInfo* node : context.member.cluster.nodes_and_joiners())
    if (context.member.liveness.up(node->id))
      asking.spawn([](Rpc& rpc, NodeId to, Instant until, std::vector<json::object>& into) -> Task<void> {
        const auto told = co_await rpc.call(to, log_leads, {}, until);
        json::error_code bad;
        json::value report = told ? json::parse(*told, bad) : json::value();
        if (!bad && report.is_object()) into.push_back(std::move(report.get_object()));
      }(context.member.rpc, node->id, deadline, reports));
  co_await asking.join();
  co_return reports;
}

Task<json::object> LogReport::collect(Instant deadline, TopicFilter visible) {
  const std::vector<json::object> reports = co_await gather(deadline);
  struct Sum {
    int64_t records = 0, taken = 0, bytes = 0, led = 0;
  };
  std::map<std::string, Sum, std::less<>> sums;
  Slicer slicer;
  for (const json::object& report : reports)
    for (const json::value& partition : report.at("partitions").as_array()) {
      co_await slicer.after(reported_partition_work);
      Sum& sum = sums[std::string(partition.at("topic").as_string())];
      const int64_t end = partition.at("end").as_int64();
      sum.records += end - partition.at("start").as_int64();
      sum.taken += end;
      sum.bytes += partition.at("bytes").as_int64();
      ++sum.led;
    }
  json::array topics, groups;
  size_t topics_in_all = 0;
  for (const auto& [name, topic] : log_.topics().all()) {
    if (!visible(name) || ++topics_in_all > topics_most) continue;
    const Sum& sum = sums[name];
    const auto partitions = static_cast<int64_t>(topic.partitions.size());
    topics.push_back({{"name", name},
                      {"partitions", partitions},
                      {"replicas", log_.topics().replicas_of(topic)},
                      {"records", sum.records},
                      {"taken", sum.taken},
                      {"bytes", sum.bytes},
                      {"leaderless", std::max<int64_t>(0, partitions - sum.led)}});
  }
  const Ends ends = co_await ends_of(reports);
  for (const json::object& report : reports)
    for (const json::value& group : report.at("groups").as_array())
      if (groups.size() < groups_most) groups.push_back(describe(group, ends, visible));
  co_return json::object{
      {"topics", std::move(topics)}, {"topics_in_all", topics_in_all}, {"groups", std::move(groups)}};
}

Task<Result<json::object>> LogReport::collect_topic(std::string name, Instant deadline) {
  const std::vector<json::object> reports = co_await gather(deadline);
  const Topic* topic = log_.topics().find(name);
  if (topic == nullptr) co_return fail(ErrorCode::not_found, "there is no topic {}", name);
  std::map<NodeId, std::string> names;
  for (const NodeInfo* node : log_.context().member.cluster.nodes_and_joiners()) names[node->id] = node->name;
  json::array partitions, settings, groups;
  for (const ShardId group : topic->partitions) {
    const PartitionPlace place = log_.place(group);
    json::array replicas;
    for (const NodeId node : place.replicas) replicas.emplace_back(names[node]);
    partitions.emplace_back(
        json::object{{"index", partitions.size()}, {"leader", names[place.leader]}, {"replicas", std::move(replicas)}});
  }
  for (const SettingKind& kind : topic_settings())
    settings.emplace_back(json::object{{"name", kind.name},
                                       {"value", to_utf8(kind.value_in(topic->settings))},
                                       {"set", topic->settings.contains(kind.name)},
                                       {"meaning", kind.meaning}});
  const Ends ends = co_await ends_of(reports);
  for (const json::object& report : reports) {
    for (const json::value& led : report.at("partitions").as_array()) {
      const auto index = static_cast<size_t>(led.at("index").as_int64());
      if (std::string_view(led.at("topic").as_string()) != name || index >= partitions.size()) continue;
      for (const char* key : {"start", "end", "stable", "transactions", "compacted", "bytes"})
        partitions[index].as_object()[key] = led.at(key);
    }
    for (const json::value& group : report.at("groups").as_array()) {
      json::object described = describe(group, ends, [&](std::string_view read) { return read == name; });
      if (!described.at("topics").as_array().empty() && groups.size() < groups_most)
        groups.emplace_back(std::move(described));
    }
  }
  co_return json::object{
      {"partitions", std::move(partitions)}, {"settings", std::move(settings)}, {"groups", std::move(groups)}};
}

Task<void> LogReport::report(MetricsPage& page, Instant deadline) {
  int64_t leaderless = 0, lag_max = 0;
  for (const auto& [name, topic] : log_.topics().all())
    for (const ShardId group : topic.partitions) {
      // A quiet leader does not notice that it has lost its majority.
      const PartitionPlace place = log_.place(group);
      leaderless += !place.leader || 2 * place.up.size() <= place.replicas.size();
    }
  if (!log_.topics().all().empty()) {
    const json::object all = co_await collect(deadline, [](std::string_view) { return true; });
    for (const json::value& group : all.at("groups").as_array()) {
      const int64_t lag = group.at("lag").as_int64();
      lag_max = std::max(lag_max, lag);
      if (log_.context().names_in_metrics())
        page.gauge("asterism_log_group_lag", "Unread records of a consumer group.", static_cast<double>(lag),
                   {{"group", group.at("name").as_string()}});
    }
  }
  page.gauge("asterism_log_partitions_leaderless", "Partitions without a leader.", static_cast<double>(leaderless));
  page.gauge("asterism_log_group_lag_max", "Unread records of the consumer group that is furthest behind.",
             static_cast<double>(lag_max));
}

}  // namespace asterism::log
