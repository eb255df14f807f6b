// A consumer or a browser: its prefetch, its pulls and its acknowledgements.
#pragma once

#include "services/queues/broker/browser.h"
#include "services/queues/broker/inbox.h"
#include "services/queues/openwire/dispatched.h"
#include "services/queues/openwire/link.h"

namespace asterism::queues::openwire {

/// After a rollback a client redelivers from its own memory, so a message stays with its consumer until it is
/// acknowledged or the consumer stops.
class Consumer {
 public:
  static constexpr uint32_t unacknowledged_max = 100'000;

  /// The link must outlive it.
  Consumer(Link& link, const ConsumerInfo& info)
      : link_(link), id_(info.id), destination_(info.destination), pull_timer_(link.broker.context.executor) {}

  /// Errors: those of Session; already_exists (another consumer has the durable subscription); unsupported.
  Task<Status> open(const ConsumerInfo& info);
  /// Requeues its messages. Those behind `last_delivered` (see RemoveInfo) do not count as delivered.
  void stop(int64_t last_delivered);
  /// Deletes a subscription that is not durable. It follows stop(), and a failed open().
  Task<Status> unsubscribe();

  void set_prefetch(int32_t prefetch);
  void pull(int64_t timeout_ms);
  /// For any acknowledgement that is not part of a transaction. Errors: those of dead_letter().
  Task<Status> acknowledge(const MessageAck& ack);

  // In a transaction.

  /// Returns the messages that no transaction had yet.
  Dispatched::Match enlist(const MessageAck& ack);
  /// None if the message has left the consumer meanwhile.
  std::optional<Unacknowledged> delivery(int64_t sequence);
  /// If the transaction is committed, it has settled the message.
  void end_transaction(int64_t sequence, bool is_committed);

  // For ClientLink::serve_in_turn.
  bool has_work() const;
  Task<Status> deliver();

 private:
  Task<Status> subscribe(const ConsumerInfo& info, Destination topic, Bytes selector);
  Task<Status> consume(proto::Consumer wanted);
  uint64_t wanted_limit() const;
  void raise_limit();
  Task<Status> browse();
  Task<Status> end_pull();
  Task<Status> dispatch(const proto::Delivery& delivery, const Buffer& large_body);
  void dispatch_end();

  Link& link_;
  const Id id_;
  const JmsDestination destination_;
  Bytes queue_;
  bool has_temporary_subscription_ = false;
  bool has_stopped_ = false;

  Inbox inbox_{link_};
  Inbox::Consumer* source_ = nullptr;  // null for a browser, and after stop()
  Holder* holder_ = nullptr;
  Dispatched dispatched_;
  std::vector<uint64_t> stranded_;  // deliveries that could not become dead letters

  std::optional<Browser> browser_;
  uint64_t browsed_ = 0;  // what the client has acknowledged of `sent_`

  uint32_t prefetch_ = 0;
  uint64_t sent_ = 0;
  uint64_t limit_ = 0;  // of all its deliveries, as the group was last told
  bool is_pulling_ = false;
  std::optional<Instant> pull_deadline_;
  Timer pull_timer_;
};

}  // namespace asterism::queues::openwire
