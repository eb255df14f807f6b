#include "services/log/service/growing_topics.h"

#include <boost/json.hpp>

namespace asterism::log {

constexpr Duration topic_sizes_limit = 2s;

Task<Status> limit_growing_topics(PartitionedLog& log, LogReport& report, uint64_t room_bytes, Instant deadline) {
  ServiceContext& context = log.context();
  const auto grows = [&log](std::string_view name) {
    const Topic* topic = log.topics().find(name);
    return topic != nullptr && name != offsets_topic &&
           log.topics().replicas_of(*topic) < log.topics().copies_of(*topic);
  };
  const bool any_grows = std::ranges::any_of(log.topics().all(), [&](const auto& each) { return grows(each.first); });
  if (!any_grows) co_return Status();
  const boost::json::object held = co_await report.collect(context.executor.now() + topic_sizes_limit, grows);
  std::multimap<uint64_t, std::string> by_size;
  for (const boost::json::value& topic : held.at("topics").as_array())
    by_size.emplace(topic.at("bytes").as_int64(), topic.at("name").as_string());
  std::vector<std::string> too_large;
  for (uint64_t sum = 0; const auto& [bytes, name] : by_size) {
    sum += bytes;
    if (sum > room_bytes) too_large.push_back(name);
  }
  if (too_large.empty()) co_return Status();
  context.log.warning("the joining machine has no room for further replicas of these topics: {}",
                      fmt::join(too_large, ", "));
  co_return co_await log.propose(Topics::keep_copies(too_large), deadline);
}

}  // namespace asterism::log
