#include "services/queues/broker/activemq_names.h"

#include <algorithm>
#include <ranges>

#include "engine/base/ascii.h"

namespace asterism::queues {

std::vector<Bytes> parts_of_composite(BytesView name) {
  const auto parts = list_items(name, ",", " ");
  return {parts.begin(), parts.end()};
}

bool has_wildcard(BytesView name) {
  return std::ranges::any_of(std::views::split(name, '.'), [](const auto each) {
    const BytesView word(each);
    return word == "*" || word == ">" || word == "#";
  });
}

Bytes binding_key_of(BytesView topic) {
  Bytes key(topic);
  for (const auto word : std::views::split(key, '.'))
    if (BytesView(word) == ">") word.front() = '#';
  return key;
}

std::optional<TopicQueue> as_qualified_queue(BytesView name) {
  constexpr BytesView separator = "::";
  const size_t at = name.find(separator);
  if (at == BytesView::npos || at == 0 || at + separator.size() == name.size()) return std::nullopt;
  return TopicQueue{.topic = name.substr(0, at), .queue = name.substr(at + separator.size())};
}

std::optional<TopicQueue> as_virtual_topic_queue(BytesView name) {
  constexpr BytesView prefix = "Consumer.";
  const size_t consumer_end = name.find('.', prefix.size());
  if (!name.starts_with(prefix) || consumer_end == BytesView::npos) return std::nullopt;
  const BytesView topic = name.substr(consumer_end + 1);
  if (!topic.starts_with("VirtualTopic.")) return std::nullopt;
  return TopicQueue{.topic = topic, .queue = name};
}

}  // namespace asterism::queues
