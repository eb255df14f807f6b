// A link on which a client receives: as a consumer of a queue or of a subscription, or as a browser.
#pragma once

#include "services/queues/amqp1/peer.h"
#include "services/queues/broker/browser.h"

namespace asterism::queues::amqp1 {

class OutgoingLink {
 public:
  /// Deliveries that the client has not settled, or has settled in a transaction that is open.
  static constexpr uint32_t unsettled_max = 100'000;

  struct Next {
    Bytes sections{};
    Buffers rest{};                            // of a large message: its footer and its body, the next one last
    std::optional<Unacknowledged> delivery{};  // none for a browser
  };

  explicit OutgoingLink(Peer& peer) : peer_(peer), inbox_(peer) {}

  /// Returns the source for the answer. Errors: those of Session.
  Task<Result<Bytes>> attach(const Items& attach);
  /// Errors: the holder is lost.
  Task<Status> set_credit(const Items& flow);
  bool has_work() const;
  /// Then finish_drain() is the work, and a flow must tell the client.
  bool is_drained() const;
  void finish_drain();
  /// None: ask has_work() again. Errors: not_found (the queue is deleted), unauthorized; the holder is lost.
  Task<Result<std::optional<Next>>> next();
  /// The client does not want the message again on this link. So the link keeps it until it stops.
  void decline(Unacknowledged delivery) { declined_.push_back(delivery); }
  /// Rejects the declined messages if the queue has a place for dead letters. Errors: unavailable, timeout.
  Task<Status> dead_letter_declined();
  /// `requeue` settles what the client has.
  void stop(const std::function<void()>& requeue);
  /// After stop(): deletes what ends with the link. `is_closed`: for good, which ends a durable subscription.
  Task<Status> detach(bool is_closed);

  bool sends_settled = false;
  uint32_t delivery_count = 0, credit = 0;
  bool is_draining = false;

 private:
  Result<Bytes> selector_in(const Value& filters, bool is_topic) const;
  Bytes queue_for(BytesView link_name, bool is_global, bool is_durable) const;
  Task<Result<Bytes>> unshared_queue(Bytes link_name, bool is_global, std::optional<Destination> source);
  Task<Status> consume(Bytes selector, bool is_exclusive);
  void raise_limit();
  void settle_declined(Sender::Settlement kind);

  Peer& peer_;
  Inbox inbox_;
  Inbox::Consumer* consumer_ = nullptr;
  std::optional<Browser> browser_;
  Bytes queue_;
  std::vector<Unacknowledged> declined_;  // they count towards unsettled_max
  bool is_temporary_ = false, is_durable_ = false, has_stopped_ = false;
  // Counted in deliveries of the group to the consumer.
  uint64_t sent_ = 0, limit_ = 0;
  std::optional<uint64_t> drained_at_;
};

}  // namespace asterism::queues::amqp1
