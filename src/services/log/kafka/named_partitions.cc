#include "services/log/kafka/named_partitions.h"

#include <algorithm>

#include "engine/runtime/slices.h"

namespace asterism::kafka {

static std::vector<TopicPartitions> without_repeats(std::vector<TopicPartitions> asked) {
  std::ranges::sort(asked, {}, counting(&TopicPartitions::name));
  std::vector<TopicPartitions> joined;
  joined.reserve(asked.size());
  for (TopicPartitions& topic : asked) {
    spend_work(1);
    if (joined.empty() || joined.back().name != topic.name) joined.push_back({std::move(topic.name), {}});
    std::ranges::copy(topic.partitions, std::back_inserter(joined.back().partitions));
  }
  for (auto& [name, indexes] : joined) {
    std::ranges::sort(indexes, {}, counting(std::identity()));
    indexes.erase(std::ranges::unique(indexes).begin(), indexes.end());
  }
  return joined;
}

Task<std::vector<TopicPartitions>> named_partitions(log::PartitionedLog& log,
                                                    std::optional<std::vector<TopicPartitions>> asked) {
  std::vector<TopicPartitions> named;
  if (asked) {
    co_await in_slices([&] { named = without_repeats(std::move(*asked)); });
    co_return named;
  }
  for (const auto& [name, topic] : log.topics().all()) {
    named.push_back({name, {}});
    for (size_t i = 0; i < topic.partitions.size(); ++i) named.back().partitions.push_back(static_cast<int32_t>(i));
  }
  co_return named;
}

}  // namespace asterism::kafka
