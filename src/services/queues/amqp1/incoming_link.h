// A link on which a client sends: messages to one destination or to any, or the commands of its transactions.
#pragma once

#include "services/queues/amqp1/peer.h"

namespace asterism::queues::amqp1 {

class IncomingLink {
 public:
  /// Given again when half of it is used. The server slows a client down by not reading.
  static constexpr uint32_t credit = 2000;
  static constexpr size_t message_bytes_max = body_bytes_max + properties_bytes_max;

  /// What has become of a delivery that is whole.
  struct Taken {
    uint32_t id = 0;
    bool is_settled = false;
    std::shared_ptr<Receipt> receipt{};  // of a message that is on its way, which then decides
    bool is_to_queue = false;
    Result<Bytes> state{};  // for the disposition
    BytesView condition{};  // of the error, unless its code tells it
  };

  explicit IncomingLink(Peer& peer) : peer_(peer) {}
  IncomingLink(const IncomingLink&) = delete;
  ~IncomingLink() { peer_.uncount_unsent(partial_.size()); }

  /// Returns the target for the answer. Errors: those of Session.
  Task<Result<Bytes>> attach(Value target);
  /// None unless the delivery is whole. The payload is valid until the next call. Errors end the link: too_large.
  Result<std::optional<BytesView>> add(const Items& transfer, BytesView payload);
  Task<Taken> take(BytesView payload);
  /// Of the latest delivery.
  const std::optional<Bytes>& transaction() const { return transaction_; }
  /// Rolls its transactions back, and deletes its temporary queue.
  Task<Status> detach();

  uint32_t delivery_count = 0, credit_given_at = 0;

 private:
  Task<Status> publish(BytesView payload, Taken& taken);
  Task<Result<Bytes>> coordinate(BytesView payload, Taken& taken);

  Peer& peer_;
  bool is_coordinator_ = false, is_temporary_ = false;
  std::optional<Destination> destination_;  // none: each message names its own
  std::set<Bytes> transactions_;
  // Of the delivery that is arriving.
  bool is_arriving_ = false, is_settled_ = false;
  uint32_t id_ = 0;
  std::optional<Bytes> transaction_;
  Bytes partial_;
};

}  // namespace asterism::queues::amqp1
