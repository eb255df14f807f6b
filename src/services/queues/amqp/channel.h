// One channel of a connection: translates its methods to the session.
#pragma once

#include "services/queues/amqp/consumers.h"
#include "services/queues/amqp/publisher.h"

namespace asterism::queues::amqp {

class Channel {
 public:
  Channel(Link& link, uint16_t number)
      : link_(link), number_(number), publisher_(link, number), consumers_(link, number) {}

  /// Any method but those that open and close. After a refusal the channel must be closed.
  Task<Verdict> take(const Method& method);
  Task<Verdict> take_content(const Frame& frame);
  Publisher& publisher() { return publisher_; }
  bool has_work() const { return consumers_.has_work(); }
  Task<Status> deliver() { return consumers_.deliver(); }
  /// Rolls back, ends the consumers, and requeues the deliveries.
  void close();
  bool is_closed() const { return is_closed_; }
  proto::ClientConnection::Channel describe() const;

 private:
  struct Settled {
    Consumers::Deliveries deliveries;
    Sender::Settlement kind;
  };

  Task<Verdict> take_exchange_method(const Method& method);
  Task<Verdict> take_queue_method(const Method& method);
  Task<Verdict> take_basic_method(const Method& method);
  Task<Verdict> take_transaction_method(MethodId id);
  Task<Verdict> declare_queue(const Method& method);
  Task<Verdict> commit();
  void roll_back();
  Verdict settle(const Method& method);
  /// An empty name stands for the queue that was declared last.
  std::expected<Bytes, Refusal> queue_in(const Method& method) const;
  Verdict reply(const Method& request, const Method& answer);

  Link& link_;
  const uint16_t number_;
  bool is_closed_ = false;
  Bytes last_queue_;
  Publisher publisher_;
  Consumers consumers_;
  std::vector<Settled> transaction_;
};

}  // namespace asterism::queues::amqp
