// The queues and topics of JMS, which AMQP 1.0 and STOMP name by addresses. A queue is made at its first use. A topic
// is a routing key of the exchange amq.topic, and a subscription a queue that is bound to it.
#pragma once

#include "queue/broker/session.h"

namespace asterism::queue {

struct Destination {
  static constexpr BytesView topic_exchange = "amq.topic";

  Bytes exchange{};  // empty: the key names a queue
  Bytes key{};
  bool must_exist = false;
  bool may_be_topic = false;

  /// What an address without a prefix is.
  enum class Kind : uint8_t { queue, topic, either };

  bool is_queue() const { return exchange.empty(); }
  /// See docs/jms.md#addresses. Errors: invalid_argument.
  static Result<Destination> parse(BytesView address, Kind kind);
  /// One that parse() takes.
  Bytes address() const;
};

struct Subscription {
  Destination source{};
  Bytes selector{};
  Bytes queue{};  // empty: it ends with its consumer
  bool is_durable = false;
};

/// As Artemis names it. `client` is empty for a subscription that all clients share.
Bytes subscription_queue(BytesView client, BytesView name);

/// For one connection. Errors: those of Session.
class Destinations {
 public:
  /// Both must outlive it.
  Destinations(Broker& broker, Session& session) : broker_(broker), session_(session) {}

  /// Then resolve() is not needed.
  bool is_known(const Destination& destination) const {
    return !destination.is_queue() || known_.contains(destination.key);
  }
  /// Checks the permission for a queue. A missing one is made with these arguments, unless the name may be a topic and
  /// has subscriptions.
  Task<Result<Destination>> resolve(Destination destination, Permission permission, FieldTable arguments = {});
  /// After a message has reached no queue.
  void forget_all() { known_.clear(); }
  /// One that ends with the connection.
  Task<Result<Bytes>> make_temporary_queue();
  /// Returns its queue. One of that name with another source or selector is deleted first, unless it has consumers.
  Task<Result<Bytes>> subscribe(Subscription wanted);
  /// Errors also: not_found; invalid_argument (the queue is no subscription).
  Task<Result<Subscription>> find_subscription(Bytes queue);

 private:
  bool has_subscriptions(const Bytes& topic) const;

  Broker& broker_;
  Session& session_;
  std::set<Bytes> known_;
};

}  // namespace asterism::queue
