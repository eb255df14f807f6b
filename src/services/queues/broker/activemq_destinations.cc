// The part of Destinations that gives ActiveMQ's names their meaning.
#include "services/queues/broker/activemq_names.h"
#include "services/queues/broker/destinations.h"

namespace asterism::queues {

namespace {

/// A part has the kind of the whole, unless it has a prefix of its own.
Result<std::vector<Destination>> destinations_in(const Destination& whole) {
  using enum Destination::Kind;
  if (!is_composite(whole.key)) return std::vector{whole};
  std::vector<Destination> parts;
  for (const Bytes& name : parts_of_composite(whole.key)) {
    TRY(Destination part, Destination::parse(name, whole.may_be_topic ? either : whole.is_queue() ? queue : topic));
    parts.push_back(std::move(part));
  }
  if (parts.empty()) return fail(ErrorCode::invalid_argument, "the composite name '{}' has no parts", whole.key);
  return parts;
}

}  // namespace

bool Destinations::follows_activemq(const Destination& destination) const {
  if (!has_activemq_names_ || destination.must_exist) return false;
  return destination.is_queue() || destination.exchange == Destination::topic_exchange;
}

bool Destinations::is_activemq_target(const Destination& destination) const {
  return follows_activemq(destination) && (is_composite(destination.key) || as_qualified_queue(destination.key));
}

Task<Result<Destination>> Destinations::resolve(Destination destination, Permission permission, FieldTable arguments) {
  if (permission == Permission::read && follows_activemq(destination))
    return resolve_activemq_source(std::move(destination), std::move(arguments));
  if (is_activemq_target(destination)) return resolve_activemq_target(std::move(destination), std::move(arguments));
  return resolve_plain(std::move(destination), permission, std::move(arguments));
}

Task<Result<Destination>> Destinations::resolve_activemq_target(Destination named, FieldTable arguments) {
  CO_TRY(std::vector<Destination> parts, destinations_in(named));
  for (Destination& part : parts) {
    if (const auto qualified = as_qualified_queue(part.key)) part = Destination{.key = Bytes(qualified->queue)};
    if (!is_known(part)) {
      CO_TRY(part, co_await resolve_plain(part, Permission::write, arguments));
    }
    if (part.exchange != parts.front().exchange)
      co_return fail(ErrorCode::unsupported, "the composite name '{}' must have only queues or only topics", named.key);
    if (&part != &parts.front()) parts.front().further_keys.push_back(part.key);
  }
  co_return parts.front();
}

Task<Result<Destination>> Destinations::resolve_activemq_source(Destination named, FieldTable arguments) {
  std::optional<TopicQueue> subscriber = as_qualified_queue(named.key);
  if (!subscriber && named.is_queue()) subscriber = as_virtual_topic_queue(named.key);
  if (subscriber && !is_composite(named.key)) {
    const Destination own{.key = Bytes(subscriber->queue)};
    CO_TRY_STATUS(co_await resolve_plain(own, Permission::read, std::move(arguments)));
    // In Artemis, "a::a" is the plain queue "a".
    if (subscriber->topic == subscriber->queue) co_return own;
    const Binding binding{
        .source = Bytes(Destination::topic_exchange), .key = binding_key_of(subscriber->topic), .destination = own.key};
    CO_TRY_STATUS(co_await session_.bind(binding.to_proto()));
    co_return own;
  }
  if (!is_composite(named.key) && !has_wildcard(named.key))
    co_return co_await resolve_plain(std::move(named), Permission::read, std::move(arguments));

  // subscribe() binds the queue to each part of this key.
  Destination topics{.exchange = Bytes(Destination::topic_exchange)};
  CO_TRY(const std::vector<Destination> parts, destinations_in(named));
  for (const Destination& part : parts) {
    if (part.exchange != topics.exchange && !(part.may_be_topic && has_wildcard(part.key)))
      co_return fail(ErrorCode::unsupported,
                     "a consumer of several queues, as '{}', is not supported: open one for each", named.key);
    topics.key += (topics.key.empty() ? "" : ",") + binding_key_of(part.key);
  }
  co_return topics;
}

std::vector<Bytes> Destinations::binding_keys(const Destination& source) const {
  if (follows_activemq(source) && is_composite(source.key)) return parts_of_composite(source.key);
  return {source.key};
}

}  // namespace asterism::queues
