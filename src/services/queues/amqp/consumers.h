// The consumers of one channel, and its deliveries until they are acknowledged.
#pragma once

#include "services/queues/amqp/link.h"
#include "services/queues/broker/inbox.h"

namespace asterism::queues::amqp {

/// The groups know only a window for each consumer, and each window may be as large as the channel's prefetch. What
/// arrives beyond that prefetch waits in the inbox. If it waits for long it is recalled, so that other channels get it,
/// and the windows open again only as far as the channel has room.
class Consumers {
 public:
  /// Of basic.get; the windows of consumers bound theirs.
  static constexpr size_t unacknowledged_max = 1'000'000;

  struct Sent : Unacknowledged {
    uint64_t consumer = 0;  // its number in the holder; 0: of basic.get, which no prefetch counts
  };
  using Deliveries = std::map<uint64_t, Sent>;  // by delivery tag

  Consumers(Link& link, uint16_t channel)
      : link_(link),
        channel_(channel),
        inbox_(link, channel),
        recall_timer_(link.broker.context.executor),
        head_start_timer_(link.broker.context.executor) {}
  Consumers(const Consumers&) = delete;
  ~Consumers();

  Verdict set_prefetch(const Method& qos);
  Task<Verdict> consume(Bytes queue, const Method& method);
  Task<Verdict> cancel(const Method& method);
  Task<Verdict> get(Bytes queue, bool no_ack);
  /// Empty unless it consumes direct replies.
  const Bytes& reply_address() const { return reply_address_; }

  void describe(proto::ClientConnection::Channel& channel) const;

  /// Removes the deliveries that an ack, nack or reject names.
  std::expected<Deliveries, Refusal> take(uint64_t tag, bool multiple);
  void put_back(Deliveries deliveries) { unacknowledged_.merge(deliveries); }
  void settle(const Deliveries& deliveries, Sender::Settlement kind);
  /// For those that a commit has settled.
  void note_settled(const Deliveries& deliveries);
  /// Ends all consumers, and requeues all deliveries.
  void close();

  /// Whether deliver() can go on, if the link takes deliveries.
  bool has_work() const { return has_deliverable() || must_adjust_windows_ || must_plan_recall(); }
  /// Sends deliveries that wait, while prefetch and link allow. Errors: unauthorized; the holder is lost.
  Task<Status> deliver();

 private:
  using Consumer = Inbox::Consumer;

  uint32_t window_of(const Consumer& consumer) const;
  void adjust_windows();
  bool has_deliverable() const;
  bool is_held_back() const { return inbox_.front() != nullptr && !has_deliverable(); }
  bool must_plan_recall() const;
  void plan_recall();
  void recall();
  void end_head_start();
  Verdict consume_replies(const Bytes& tag, const Method& method);
  Status send(Method method, const proto::Delivery& delivery, const Buffer& large_body, Holder& holder, bool no_ack);

  Link& link_;
  const uint16_t channel_;
  uint32_t prefetch_ = 0, channel_prefetch_ = 0;  // 0: no limit
  uint64_t last_tag_ = 0;
  Inbox inbox_;
  Deliveries unacknowledged_;
  /// The deliveries to consumers that are not settled, also those of an open transaction.
  uint64_t unsettled_ = 0;
  std::map<std::pair<const Holder*, uint64_t>, uint32_t> unsettled_by_consumer_;
  bool has_narrow_windows_ = false;  // since a recall, some consumer's window is less than window_of()
  bool must_adjust_windows_ = false;
  /// The consumer whose window opens first after a recall. They take turns, or the fastest group would always win.
  Bytes favoured_tag_;
  bool gives_head_start_ = false;
  Bytes reply_tag_, reply_address_;
  Timer recall_timer_, head_start_timer_;
};

}  // namespace asterism::queues::amqp
