// What one client does in one virtual host, with its permissions. Protocols only translate to this.
#pragma once

#include "services/queues/broker/large_bodies.h"
#include "services/queues/broker/sender.h"
#include "services/queues/routing/route.h"

namespace asterism::queues {

inline constexpr std::string_view queue_resources = "queues", exchange_resources = "exchanges",
                                  vhost_resources = "vhosts";

/// A permission on a virtual host covers all that is in it. Those on queues and exchanges count in the host "/".
bool is_allowed(const std::optional<Principal>& user, Permission permission, std::string_view kind, BytesView vhost,
                BytesView name);

/// With any permission for it.
bool may_see(const std::optional<Principal>& user, std::string_view kind, BytesView vhost, BytesView name);

/// A message with what routes it. Its encoding lacks the header BCC.
struct Publication {
  Bytes exchange{};
  std::vector<Bytes> routing_keys{};
  std::optional<FieldTable> headers{};
  Bytes message{};
  /// Empty unless the message is large. Its bytes are those of `kept_body`, or else its maker's.
  BytesView large_body{};
  Buffer kept_body{};

  size_t size() const { return message.size() + large_body.size(); }
  /// Whether it is an error if no queue takes it. A reply to a client that has gone is none.
  bool needs_queue() const { return exchange.empty() && !routing_keys.front().starts_with("amq."); }

  /// The message has the properties as they came, if they did. Its priority and time to live are taken from
  /// `properties`. Errors: invalid_argument, too_large.
  static Result<Publication> of(Message message, Properties properties);
};

/// Where a publication goes.
struct Routing {
  Targets targets{};
  /// Those behind a delayed exchange, and the message as they get it.
  std::set<Bytes> delayed{};
  Bytes delayed_message{};

  const Bytes& message_for(const Bytes& queue, const Publication& publication) const {
    return delayed.contains(queue) ? delayed_message : publication.message;
  }
};

struct QueueDeclaration {
  Bytes name{};  // empty: the session chooses one
  bool durable = false, exclusive = false, auto_delete = false;
  Bytes arguments{};
  bool is_resting = false;          // for a restore: see proto::Definition
  bool takes_default_type = false;  // of the virtual host, as for RabbitMQ's clients and tools
};

/// Errors of all calls are in RabbitMQ's words: not_found; unauthorized; already_exists (another connection has the
/// queue for itself); invalid_argument and too_large; unsupported; corrupt (arguments). After any other error the
/// outcome is open, and the client must be disconnected. Calls that return a value see all that was published before.
class Session {
 public:
  struct Options {
    Bytes vhost{};
    std::optional<Principal> user{};  // none: it may do everything
    /// Of the client, for the audit log. None: the node itself acts, and nothing is recorded.
    std::optional<Address> from{};
    /// An operator may use the exclusive queues of others, and has none.
    bool is_operator = false;
    /// After outcomes, and when failure() has become an error. It must not destroy the session.
    std::function<void()> on_progress = [] {};
  };

  Session(Broker& broker, Options options);

  /// Random; 0 for an operator.
  uint64_t id() const { return connection_; }
  const Bytes& vhost() const { return options_.vhost; }
  const std::optional<Principal>& user() const { return options_.user; }
  Sender& sender() { return sender_; }
  LargeBodyReader& large_bodies() { return large_bodies_; }
  Status failure() const { return lost_ ? sender_.failure() : lost_; }
  /// For a client that may read the queue. Valid as long as the session.
  Task<Result<Holder*>> holder_to_read(Bytes queue);
  Status check(Permission permission, std::string_view kind, BytesView name) const;
  Status check_user_id(const Properties& properties) const;

  /// Records the act in the audit log, as "PURGE QUEUE orders", with the virtual host unless that is "/".
  AuditedAct audit(std::string_view words, BytesView name) const;

  /// What declare_queue(), declare_exchange() and bind() check before they look at what exists. The last one also sorts
  /// the binding's arguments.
  Result<proto::Definition> prepare_queue(QueueDeclaration declaration) const;
  Status check_exchange(const proto::Exchange& exchange) const;
  Status prepare_binding(proto::Binding& binding) const;

  Task<Result<proto::QueueInfo>> declare_queue(QueueDeclaration declaration);
  Task<Result<proto::QueueInfo>> touch_queue(Bytes name);
  /// Both return the number of messages that were ready. Deleting a queue that does not exist is no error.
  Task<Result<uint64_t>> delete_queue(Bytes name, bool if_unused, bool if_empty);
  Task<Result<uint64_t>> purge_queue(Bytes name);

  Task<Status> declare_exchange(proto::Exchange exchange);
  Task<Status> find_exchange(Bytes name);
  Task<Status> delete_exchange(Bytes name, bool if_unused);
  Task<Status> bind(proto::Binding binding);
  Task<Status> unbind(proto::Binding binding);
  /// Checks no permission.
  Task<Status> change_topology(proto::TopologyChange change);

  /// Call it whenever more of the client's messages have arrived. They share one refresh of the topology.
  void note_arrival() { has_fresh_topology_ = false; }
  /// The receipt is complete when its `open` is 0. The sender must be flushed for that.
  Task<Status> publish(const Publication& publication, std::shared_ptr<Receipt> receipt);
  /// Whether publish() would find the exchange, and be allowed to use it.
  Task<Status> check_publish(const Publication& publication);
  /// After check_publish().
  Result<Routing> routing_of(const Publication& publication) const;

  /// `consumer` has a number from the holder.
  Task<Status> consume(Holder& holder, Bytes queue, proto::Consumer consumer);
  struct Got {
    Holder* holder = nullptr;
    /// They are unacknowledged, and belong to the holder.
    std::vector<proto::Delivery> deliveries{};
    uint64_t ready = 0;
  };
  /// Up to `most` messages, but few if they are large.
  Task<Result<Got>> get(Bytes queue, uint32_t most);

  /// Deletes its exclusive queues, and waits for all outcomes. Consumers and deliveries are the caller's to end.
  Task<void> close();

 private:
  struct ExclusiveQueue {
    uint64_t id = 0;
    Holder* holder = nullptr;
  };

  Holder& holder_in(uint32_t group);
  proto::Command command_about(BytesView queue) const;
  Task<Result<proto::Outcome>> propose(proto::Command command, Holder* holder = nullptr);
  Task<Result<uint64_t>> remove_queue(Bytes name, bool if_unused, bool if_empty);
  Task<Status> remove_exchange(Bytes name, bool if_unused);
  Task<Status> place(proto::QueueName queue);
  Task<Result<proto::Outcome>> declare_in_its_group(proto::Command declaration, bool takes_default_type);
  Task<Result<proto::Outcome>> declare_when_free(proto::Command declaration, bool takes_default_type);
  const RolePatterns* role_patterns() const;
  bool has_pattern_for(Permission permission, std::string_view kind, BytesView name) const;
  Task<Result<uint64_t>> id_of(Bytes queue);

  Broker& broker_;
  const Options options_;
  const uint64_t connection_;
  bool has_fresh_topology_ = false;
  std::map<Bytes, ExclusiveQueue> exclusive_queues_;
  Status lost_;
  std::map<uint32_t, HolderUse> holders_;  // by group
  LargeBodyReader large_bodies_{broker_};
  Sender sender_;
};

}  // namespace asterism::queues
