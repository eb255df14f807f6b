// The consumers of one channel, and its deliveries until they are acknowledged.
#pragma once

#include "services/queues/amqp/link.h"
#include "services/queues/broker/inbox.h"

namespace asterism::queues::amqp {

class Consumers {
 public:
  /// Of basic.get; the windows of consumers bound theirs.
  static constexpr size_t unacknowledged_max = 1'000'000;

  using Deliveries = std::map<uint64_t, Unacknowledged>;  // by delivery tag

  Consumers(Link& link, uint16_t channel) : link_(link), channel_(channel), inbox_(link) {}
  Consumers(const Consumers&) = delete;
  ~Consumers();

  Verdict set_prefetch(const Method& qos);
  Task<Verdict> consume(Bytes queue, const Method& method);
  Task<Verdict> cancel(const Method& method);
  Task<Verdict> get(Bytes queue, bool no_ack);
  /// Empty unless it consumes direct replies.
  const Bytes& reply_address() const { return reply_address_; }

  /// Removes the deliveries that an ack, nack or reject names.
  std::expected<Deliveries, Refusal> take(uint64_t tag, bool multiple);
  void put_back(Deliveries deliveries) { unacknowledged_.merge(deliveries); }
  void settle(const Deliveries& deliveries, Sender::Settlement kind);
  /// Ends all consumers, and requeues all deliveries.
  void close();

  /// Whether deliver() can go on, if the link takes deliveries.
  bool has_deliverable() const;
  /// Sends deliveries that wait, while prefetch and link allow. Errors: unauthorized; the holder is lost.
  Task<Status> deliver();

 private:
  using Consumer = Inbox::Consumer;

  uint32_t window_of(const Consumer& consumer) const;
  Verdict consume_replies(const Bytes& tag, const Method& method);
  Status send(Method method, const proto::Delivery& delivery, Holder& holder, bool no_ack);

  Link& link_;
  const uint16_t channel_;
  uint32_t prefetch_ = 0, channel_prefetch_ = 0;  // 0: no limit
  uint64_t last_tag_ = 0;
  Inbox inbox_;
  Deliveries unacknowledged_;
  Bytes reply_tag_, reply_address_;
};

}  // namespace asterism::queues::amqp
