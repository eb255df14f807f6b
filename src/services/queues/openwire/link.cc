#include "services/queues/openwire/link.h"

#include "services/queues/openwire/translation.h"

namespace asterism::queues::openwire {

constexpr BytesView advisory_topics = "ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic";

bool Advisories::are_wanted_by(const ConsumerInfo& info) {
  constexpr int64_t session_of_connection = -1;
  return info.id.session == session_of_connection && info.destination.name == advisory_topics;
}

void Advisories::announce(const JmsDestination& reply_to, Bytes& out) {
  if (!consumer_ || !reply_to.is_temporary()) return;
  // The client knows its own destinations, and must not be told to forget them.
  if (reply_to.name.starts_with(consumer_->connection + ":")) return;
  if (const auto found = std::ranges::find(named_, reply_to); found != named_.end())
    named_.erase(found);
  else
    append({.destination = reply_to}, out);
  named_.push_front(reply_to);
  if (named_.size() <= named_max) return;
  append({.destination = named_.back(), .removes = true}, out);
  named_.pop_back();
}

void Advisories::append(DestinationInfo news, Bytes& out) const {
  const JmsMessage message{.id = {.key = {.producer = {.type = Type::producer_id, .connection = "ID:advisories"}}},
                           .destination = {.type = Type::topic, .name = Bytes(advisory_topics)},
                           .advisory = std::move(news)};
  append_dispatch(out, {.consumer = *consumer_, .destination = message.destination, .message = &message});
}

Task<Result<Destination>> Link::resolve(const JmsDestination& named, Permission permission, FieldTable arguments) {
  CO_TRY(Destination destination, Destination::parse(address_of(named), Destination::Kind::queue));
  if (permission == Permission::write && destinations.is_known(destination)) co_return destination;
  co_return co_await destinations.resolve(std::move(destination), permission, std::move(arguments));
}

}  // namespace asterism::queues::openwire
