// The forms of names that ActiveMQ and Artemis give a meaning (docs/services/queues/activemq.md#names). Pure.
#pragma once

#include <optional>
#include <vector>

#include "engine/base/bytes.h"

namespace asterism::queues {

/// As "a,b".
inline bool is_composite(BytesView name) { return name.contains(','); }
/// The names between the commas, trimmed, without the empty ones.
std::vector<Bytes> parts_of_composite(BytesView name);

/// Whether a word is "*", ">" or "#".
bool has_wildcard(BytesView name);
/// With "#" for ">".
Bytes binding_key_of(BytesView topic);

/// A queue that gets the messages of a topic.
struct TopicQueue {
  BytesView topic{}, queue{};
};
/// As "topic::queue".
std::optional<TopicQueue> as_qualified_queue(BytesView name);
/// As "Consumer.A.VirtualTopic.X".
std::optional<TopicQueue> as_virtual_topic_queue(BytesView name);

}  // namespace asterism::queues
