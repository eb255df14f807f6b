// The queues and topics of JMS, which AMQP 1.0 and STOMP name by addresses. A queue is made at its first use. A topic
// is a routing key of the exchange amq.topic, and a subscription a queue that is bound to it.
#pragma once

#include "services/queues/broker/session.h"

namespace asterism::queues {

struct Destination {
  static constexpr BytesView topic_exchange = "amq.topic";

  Bytes exchange{};  // empty: the key names a queue
  Bytes key{};
  bool must_exist = false;
  bool may_be_topic = false;
  std::vector<Bytes> further_keys{};  // of a composite name that is resolved for sending

  /// What an address without a prefix is.
  enum class Kind : uint8_t { queue, topic, either };

  bool is_queue() const { return exchange.empty(); }
  bool is_same(const Destination& other) const { return exchange == other.exchange && key == other.key; }
  /// See docs/services/queues/jms.md#addresses. Errors: invalid_argument.
  static Result<Destination> parse(BytesView address, Kind kind);
  /// One that parse() takes.
  Bytes address() const;
  void add_further_keys(Publication& publication) const {
    publication.routing_keys.insert(publication.routing_keys.end(), further_keys.begin(), further_keys.end());
  }
};

struct Subscription {
  /// What happens if the queue exists already, and subscribes to another source.
  enum class Naming : uint8_t {
    owned,   // the name belongs to one client, as in JMS: the queue is deleted, also for another selector
    chosen,  // the client has named the queue, as in RabbitMQ: the queue is bound to both sources
    common,  // unrelated clients may use the name: the second source gets a queue of its own
  };

  Destination source{};
  Bytes selector{};
  Bytes queue{};  // empty: it ends with its consumer
  Naming naming = Naming::owned;
  bool is_durable = false;
  // These count only when the queue is created.
  std::optional<bool> auto_delete{};  // none: unless it is durable
  FieldTable arguments{};
};

/// As Artemis names it. `client` is empty for a subscription that all clients share.
Bytes subscription_queue(BytesView client, BytesView name);

/// For one connection. Errors: those of Session.
class Destinations {
 public:
  /// Both must outlive it. `has_activemq_names`: see activemq_names.h.
  Destinations(Broker& broker, Session& session, bool has_activemq_names)
      : broker_(broker), session_(session), has_activemq_names_(has_activemq_names) {}

  /// Then resolve() is not needed.
  bool is_known(const Destination& destination) const {
    if (is_activemq_target(destination)) return false;
    return !destination.is_queue() || known_.contains(destination.key);
  }
  /// Checks the permission for a queue. A missing one is made with these arguments, unless the name may be a topic and
  /// has subscriptions.
  Task<Result<Destination>> resolve(Destination destination, Permission permission, FieldTable arguments = {});
  /// After a message has reached no queue.
  void forget_all() { known_.clear(); }
  /// One that ends with the connection. Without a name the session chooses one.
  Task<Result<Bytes>> make_temporary_queue(Bytes name = {});
  /// Returns its queue. Errors also: invalid_argument (the queue has another selector; it must be deleted, and has
  /// consumers).
  Task<Result<Bytes>> subscribe(Subscription wanted);
  /// Errors also: not_found; invalid_argument (the queue is no subscription).
  Task<Result<Subscription>> find_subscription(Bytes queue);
  /// Checks no permission. None if the queue is missing. A queue that is no subscription has an empty source.
  Task<Result<std::optional<Subscription>>> look_up(Bytes queue);
  /// The queue that a common name has for the source, or would get. Errors also: invalid_argument (no source is given,
  /// and several have the name).
  Task<Result<Bytes>> common_queue(Bytes name, std::optional<Destination> source);

 private:
  Task<Result<Destination>> resolve_plain(Destination destination, Permission permission, FieldTable arguments);
  bool follows_activemq(const Destination& destination) const;
  bool is_activemq_target(const Destination& destination) const;
  Task<Result<Destination>> resolve_activemq_target(Destination named, FieldTable arguments);
  Task<Result<Destination>> resolve_activemq_source(Destination named, FieldTable arguments);
  std::vector<Bytes> binding_keys(const Destination& source) const;
  bool has_subscriptions(const Bytes& topic) const;
  Task<Status> delete_if_changed(Subscription wanted);
  Task<Result<Subscription>> find_or_create(Subscription wanted);

  Broker& broker_;
  Session& session_;
  const bool has_activemq_names_;
  std::set<Bytes> known_;
};

}  // namespace asterism::queues
