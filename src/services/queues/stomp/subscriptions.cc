#include "services/queues/stomp/subscriptions.h"

#include <charconv>

#include "engine/base/parse_as.h"
#include "services/queues/stomp/headers.h"

namespace asterism::queues::stomp {

namespace {

using Settle = proto::Command::Settle;

/// Version 1.0 needs no id.
Result<BytesView> id_in(const Frame& frame) {
  return frame.required(frame.header("id") || !frame.header("destination") ? "id" : "destination");
}

Result<int64_t> consumer_priority_in(const Frame& frame) {
  const BytesView digits = frame.header("x-priority").value_or(frame.header("activemq.priority").value_or("0"));
  if (const auto priority = parse_as<int64_t>(digits)) return *priority;
  return fail(ErrorCode::invalid_argument, "the priority of a subscription must be an integer");
}

}  // namespace

Destination::Kind kind_in(const Frame& frame, BytesView header) {
  using enum Destination::Kind;
  return frame.header(header) == "MULTICAST" ? topic : frame.header(header) == "ANYCAST" ? queue : either;
}

/// The name and the lifetime of a topic's subscription, by the headers of Artemis, of ActiveMQ or of RabbitMQ.
Subscription Subscriptions::subscription_in(const Frame& frame) const {
  using enum Subscription::Naming;
  auto name = frame.header("durable-subscription-name");
  if (!name) name = frame.header("activemq.subscriptionName");
  if (name) {
    const Bytes queue = subscription_queue(link_.client_id, *name);
    if (queue.empty()) return {};
    return {.queue = queue, .naming = link_.client_id.empty() ? common : owned, .is_durable = true};
  }
  Subscription named{.is_durable = is_true(frame.header("durable")) || is_true(frame.header("persistent"))};
  if (const auto queue = frame.header("x-queue-name"); queue && !queue->empty()) {
    named.queue = *queue;
    named.naming = chosen;
  } else if (named.is_durable) {
    named.queue = subscription_queue("stomp-subscription", id_in(frame).value_or(""));
    named.naming = common;
  }
  if (const auto flag = frame.header("auto-delete"); flag && !named.queue.empty()) named.auto_delete = is_true(flag);
  return named;
}

/// Refusing these would lock out clients that get the right messages, such as a queue's only consumer.
Task<void> Subscriptions::warn_of_ignored_headers(const Frame& frame, Destination source) {
  Broker& broker = link_.broker;
  if (is_true(frame.header("exclusive"))) broker.warn_once("STOMP's header exclusive has no effect");
  if (!source.is_queue() || !is_true(frame.header("activemq.exclusive"))) co_return;
  const auto queue = co_await broker.groups.describe(queue_name(link_.session.vhost(), source.key));
  if (queue && !queue->definition().policy().single_active_consumer())
    broker.warn_once("STOMP's header activemq.exclusive has no effect on a queue that was created without it");
}

Task<Status> Subscriptions::subscribe(const Frame& frame) {
  CO_TRY(const BytesView address, frame.required("destination"));
  CO_TRY(const BytesView id, id_in(frame));
  const BytesView mode = frame.header("ack").value_or("auto");
  if (mode != "auto" && mode != "client" && mode != "client-individual")
    co_return fail(ErrorCode::invalid_argument, "the header 'ack' must be auto, client or client-individual");
  if (subscribed_.contains(id)) co_return fail(ErrorCode::invalid_argument, "the subscription '{}' exists already", id);
  // The client would take the messages that it means only to look at.
  if (is_true(frame.header("browser")))
    co_return fail(ErrorCode::unsupported, "the header 'browser' is not supported: browse with JMS or AMQP 1.0");
  proto::Consumer wanted;
  CO_TRY(const int64_t priority, consumer_priority_in(frame));
  wanted.set_priority(priority);
  CO_TRY(const auto prefetch,
         frame.number(frame.header("prefetch-count") ? "prefetch-count" : "activemq.prefetchSize", UINT32_MAX));
  CO_TRY(const Destination named, Destination::parse(address, kind_in(frame, "subscription-type")));
  CO_TRY(FieldTable arguments, queue_arguments(frame));
  CO_TRY(const Destination source, co_await link_.destinations.resolve(named, Permission::read, arguments));
  // A message of STOMP does not name its connection.
  if (!source.is_queue() && (is_true(frame.header("no-local")) || is_true(frame.header("activemq.noLocal"))))
    co_return fail(ErrorCode::unsupported,
                   "the headers 'no-local' and 'activemq.noLocal' are not supported: send a header that names the "
                   "sender, and exclude it by a selector");
  co_await warn_of_ignored_headers(frame, source);
  Inbox::Consumer consumer{.tag = Bytes(id), .queue = source.key, .no_ack = mode == "auto"};
  consumer.prefetch =
      prefetch == 0 ? window_max
                    : static_cast<uint32_t>(std::min<uint64_t>(prefetch.value_or(standard_prefetch), prefetch_max));
  if (frame.header("consumer-window-size") == "0") consumer.prefetch = 1;
  Subscribed subscribed{
      .destination = Bytes(address), .is_queue = source.is_queue(), .is_cumulative = mode == "client"};
  const Bytes selector(frame.header("selector").value_or(""));
  if (source.is_queue()) {
    wanted.set_selector(selector);
  } else {
    Subscription subscription = subscription_in(frame);
    subscription.source = source;
    subscription.selector = selector;
    subscription.arguments = std::move(arguments);
    subscribed.is_temporary = subscription.queue.empty();
    if (subscription.naming == Subscription::Naming::chosen) subscribed.own_source = source;
    CO_TRY(consumer.queue, co_await link_.destinations.subscribe(std::move(subscription)));
  }
  co_return co_await consume(std::move(consumer), std::move(subscribed), std::move(wanted));
}

Task<Status> Subscriptions::consume(Inbox::Consumer consumer, Subscribed subscribed, proto::Consumer wanted) {
  if (subscribed_.size() >= Inbox::consumers_max)
    co_return fail(ErrorCode::too_large, "a connection has at most {} subscriptions", Inbox::consumers_max);
  wanted.set_window(consumer.prefetch);
  CO_TRY(Inbox::Consumer * added, co_await inbox_.consume(std::move(consumer), std::move(wanted)));
  subscribed_[added->tag] = std::move(subscribed);
  inbox_.start(*added);
  co_return Status();
}

Task<Result<Bytes>> Subscriptions::reply_queue(Bytes address) {
  if (const auto found = inbox_.consumers().find(address); found != inbox_.consumers().end())
    co_return found->second.queue;
  CO_TRY(const Bytes queue, co_await link_.destinations.make_temporary_queue());
  CO_TRY_STATUS(co_await consume({.tag = address, .queue = queue, .no_ack = true, .prefetch = standard_prefetch},
                                 {.destination = address, .is_temporary = true}, {}));
  co_return queue;
}

void Subscriptions::requeue(Subscribed& subscribed, Sender::Settlement kind) {
  for (const auto& [id, each] : std::exchange(subscribed.unacknowledged, {})) {
    link_.session.sender().settle(*each.holder, each.number, kind);
    owners_.erase(id);
  }
}

/// The queue of a durable subscription, which need not be in use on this connection.
Task<Result<Bytes>> Subscriptions::stored_queue(const Frame& frame, Subscription named) {
  if (named.naming == Subscription::Naming::common) {
    std::optional<Destination> source;
    if (const auto address = frame.header("destination")) {
      CO_TRY(source, Destination::parse(*address, Destination::Kind::topic));
    }
    CO_TRY(named.queue, co_await link_.destinations.common_queue(named.queue, std::move(source)));
  }
  CO_TRY_STATUS(co_await link_.destinations.find_subscription(named.queue));
  co_return named.queue;
}

/// With the headers that have made it durable, it deletes the subscription.
Task<Status> Subscriptions::unsubscribe(const Frame& frame) {
  const Subscription named = subscription_in(frame);
  const BytesView id = id_in(frame).value_or("");
  Bytes deleted;
  if (named.is_durable && (named.naming == Subscription::Naming::owned || !subscribed_.contains(id))) {
    CO_TRY(deleted, co_await stored_queue(frame, named));
  }
  const auto found = subscribed_.find(id);
  if (found == subscribed_.end() && deleted.empty())
    co_return fail(ErrorCode::invalid_argument, "there is no subscription '{}'", id);
  if (found != subscribed_.end()) {
    Inbox::Consumer& consumer = inbox_.consumers().find(id)->second;
    const bool deletes_own_queue = named.is_durable && deleted.empty() && !found->second.is_queue;
    if (found->second.is_temporary || deletes_own_queue) deleted = consumer.queue;
    inbox_.end(consumer, [&] { requeue(found->second, Settle::GIVE_BACK); });
    subscribed_.erase(found);
  }
  if (!deleted.empty()) CO_TRY_STATUS(co_await link_.session.delete_queue(deleted, true, false));
  co_return Status();
}

Status Subscriptions::settle(const Frame& frame, Transaction* transaction) {
  TRY(const BytesView text, frame.required(frame.header("id") || link_.version == Version::v1_2 ? "id" : "message-id"));
  // The id is that of the connection, a hyphen and a number.
  uint64_t id = 0;
  std::from_chars(text.begin() + (text.rfind('-') + 1), text.end(), id);
  if (id == 0 || id > last_delivery_)
    return fail(ErrorCode::invalid_argument, "there is no message '{}' to acknowledge", text);
  const auto owner = owners_.find(id);
  // A later message has acknowledged it, its subscription has ended, or it needed none.
  if (owner == owners_.end()) return {};
  const Sender::Settlement kind = frame.command == "ACK"               ? Settle::ACKNOWLEDGE
                                  : frame.header("requeue") == "false" ? Settle::REJECT
                                                                       : Settle::REQUEUE;
  auto& unacknowledged = owner->second->unacknowledged;
  auto each = owner->second->is_cumulative ? unacknowledged.begin() : unacknowledged.find(id);
  for (; each != unacknowledged.end() && each->first <= id; each = unacknowledged.erase(each)) {
    owners_.erase(each->first);
    if (transaction != nullptr)
      transaction->add(Settlement{.delivery = each->second, .kind = kind});
    else
      link_.session.sender().settle(*each->second.holder, each->second.number, kind);
  }
  return {};
}

void Subscriptions::close(bool is_orderly) {
  inbox_.close([&] {
    for (auto& [id, each] : subscribed_) requeue(each, is_orderly ? Settle::GIVE_BACK : Settle::REQUEUE);
  });
}

Task<Status> Subscriptions::deliver() {
  while (has_work() && link_.takes_deliveries()) {
    if (inbox_.front()->delivery.cancels())
      co_return fail(ErrorCode::not_found, "the queue '{}' is deleted", inbox_.front()->consumer->queue);
    if (inbox_.lacks_message()) {
      CO_TRY_STATUS(co_await inbox_.read_messages());
      continue;
    }
    CO_TRY(const Inbox::Waiting next, inbox_.pop());
    CO_TRY_STATUS(send_message(next));
  }
  co_return Status();
}

Status Subscriptions::send_message(const Inbox::Waiting& next) {
  const Inbox::Consumer& consumer = *next.consumer;
  Subscribed& subscribed = subscribed_.at(consumer.tag);
  const Bytes id = fmt::format("{:x}-{}", link_.session.id(), ++last_delivery_);
  if (consumer.no_ack) {
    link_.session.sender().settle(*consumer.holder, next.delivery.number(), Settle::ACKNOWLEDGE);
  } else {
    subscribed.unacknowledged[last_delivery_] = {.holder = consumer.holder, .number = next.delivery.number()};
    owners_[last_delivery_] = &subscribed;
  }
  TRY(const Message message, Message::decode(next.delivery.message()));
  const Destination topic{.exchange = Bytes(message.exchange), .key = Bytes(message.routing_key)};
  const BytesView wildcards = link_.has_activemq_names() ? "*#>," : "*#";
  const bool has_wildcards = !subscribed.is_queue && subscribed.destination.find_first_of(wildcards) != Bytes::npos;
  const bool is_of_other_source = subscribed.own_source && !subscribed.own_source->is_same(topic);
  const Bytes destination = has_wildcards || is_of_other_source ? topic.address() : subscribed.destination;
  Frame frame{.command = "MESSAGE",
              .headers = {{"subscription", consumer.tag},
                          {"destination", destination},
                          {"message-id", id},
                          {"redelivered", fmt::to_string(next.delivery.redelivered())}}};
  if (!consumer.no_ack && link_.version == Version::v1_2) frame.headers.emplace_back("ack", id);
  TRY_STATUS(add_message(message, frame));
  link_.send(frame, next.large_body);
  return {};
}

}  // namespace asterism::queues::stomp
