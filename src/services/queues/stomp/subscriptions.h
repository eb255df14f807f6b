// The subscriptions of one connection, and its deliveries until they are acknowledged.
#pragma once

#include "services/queues/broker/destinations.h"
#include "services/queues/broker/transaction.h"
#include "services/queues/stomp/frame.h"

namespace asterism::queues::stomp {

/// What the parts of a connection share.
struct Link : ClientLink {
  using ClientLink::ClientLink;

  /// A frame with a large body has none of its own.
  void send(const Frame& frame, const Buffer& large_body = {}) {
    if (is_closing) return;
    frame.append_to(pipeline.output(), version);
    if (!large_body.empty()) {
      pipeline.output().pop_back();  // the frame's end
      pipeline.share(large_body);
      pipeline.output() += '\0';
    }
    pipeline.flush();
  }

  Version version = Version::v1_0;
  Bytes client_id;
  Destinations destinations{broker, session, has_activemq_names()};
};

/// By the header destination-type or subscription-type.
Destination::Kind kind_in(const Frame& frame, BytesView header);

/// Errors of all functions end the connection.
class Subscriptions {
 public:
  static constexpr uint32_t standard_prefetch = 1000;

  explicit Subscriptions(Link& link) : link_(link), inbox_(link) {}

  Task<Status> subscribe(const Frame& frame);
  Task<Status> unsubscribe(const Frame& frame);
  /// The queue behind a reply-to of /temp-queue/…, whose messages come with that address as their subscription.
  Task<Result<Bytes>> reply_queue(Bytes address);
  /// ACK or NACK. The transaction may be null.
  Status settle(const Frame& frame, Transaction* transaction);
  /// Ends all, and requeues all deliveries. They count as failed unless the client has ended in order.
  void close(bool is_orderly);

  bool has_work() const { return inbox_.front() != nullptr; }
  Task<Status> deliver();

 private:
  struct Subscribed {
    Bytes destination{};
    bool is_queue = true, is_temporary = false, is_cumulative = false;
    /// Set where the queue may be bound to other sources too.
    std::optional<Destination> own_source{};
    std::map<uint64_t, Unacknowledged> unacknowledged{};
  };

  Subscription subscription_in(const Frame& frame) const;
  Task<Result<Bytes>> stored_queue(const Frame& frame, Subscription named);
  Task<Status> consume(Inbox::Consumer consumer, Subscribed subscribed, proto::Consumer wanted);
  Task<void> warn_of_ignored_headers(const Frame& frame, Destination source);
  Status send_message(const Inbox::Waiting& next);
  void requeue(Subscribed& subscribed, Sender::Settlement kind);

  Link& link_;
  Inbox inbox_;
  std::map<Bytes, Subscribed, std::less<>> subscribed_;  // by id, as the inbox has them
  std::map<uint64_t, Subscribed*> owners_;               // of the unacknowledged
  uint64_t last_delivery_ = 0;
};

}  // namespace asterism::queues::stomp
