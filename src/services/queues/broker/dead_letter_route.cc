#include "services/queues/broker/dead_letter_route.h"

namespace asterism::queues {

Result<DeadLetterRoute> DeadLetterRoute::of(const Topology& topology, const Records& records,
                                            const proto::Errand& errand) {
  TRY(const Bytes value, records.messages().get(Messages::Position::of(errand.queue().id(), errand.place())));
  const BytesView encoded = StoredMessage::in(value).encoded;
  TRY(const Message message, Message::decode(encoded));
  TRY(Properties properties, Properties::decode(message.properties));
  note_death(message,
             {.queue = errand.queue().name(),
              .reason = errand.reason(),
              .time_s = static_cast<uint64_t>(errand.time_us() / 1'000'000),
              .replaces_routing_keys = errand.has_routing_key()},
             properties);
  DeadLetterRoute found;
  found.bytes_ = value.size() + message.large_body_bytes;
  const auto keys = properties.routing_keys(errand.has_routing_key() ? errand.routing_key() : message.routing_key);
  if (const auto host = topology.vhost(errand.queue().vhost()); host && keys)
    found.targets_ = route(**host, errand.exchange(), *keys, &*properties.headers, encoded, &found.delayed_);
  std::erase_if(found.targets_, [&](const auto& target) {
    return target.first <= errand.forwarded_to() || would_circle(properties, target.first);
  });
  found.properties_ = properties.encode();
  if (const std::optional<int64_t> delay_ms = take_delay_ms(properties)) {
    found.due_us_ = errand.time_us() + *delay_ms * 1000;
    found.delayed_properties_ = properties.encode();
  }
  return found;
}

void DeadLetterRoute::aim(proto::Command::Forward& step, const proto::QueueName& target) const {
  *step.mutable_target() = target;
  const bool is_delayed = due_us_ && delayed_.contains(target.name());
  step.set_properties(is_delayed ? delayed_properties_ : properties_);
  if (is_delayed) step.set_due_us(*due_us_);
}

}  // namespace asterism::queues
