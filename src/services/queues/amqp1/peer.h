// What the sessions and links of one connection share.
#pragma once

#include "services/queues/amqp1/value.h"
#include "services/queues/broker/destinations.h"
#include "services/queues/broker/transaction.h"

namespace asterism::queues::amqp1 {

struct Peer : ClientLink {
  using ClientLink::ClientLink;

  void send(uint16_t channel, BytesView performative, BytesView payload = {}) {
    if (is_closing) return;
    Frame::append(pipeline.output(), channel, performative, payload);
    pipeline.flush();
  }
  void spoil(const std::optional<Bytes>& transaction, const Error& why) {
    if (const auto found = transactions.find(transaction.value_or("")); found != transactions.end())
      found->second.spoil(why);
  }

  Bytes container;
  size_t frame_max = Frame::bytes_least;
  Destinations destinations{broker, session, has_activemq_names()};
  std::map<Bytes, Transaction, std::less<>> transactions;
  uint64_t last_transaction = 0;
  size_t links = 0;
};

/// The condition follows from the code, unless one is given.
Bytes error_from(const Error& error, BytesView condition = {});
/// By the capabilities of a source or a target.
Destination::Kind kind_named_by(const Value& capabilities);
/// Of a delivery's state.
std::optional<Bytes> transaction_in(const Value& state);

}  // namespace asterism::queues::amqp1
