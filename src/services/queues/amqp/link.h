// What the channels of one connection share.
#pragma once

#include "services/queues/amqp/refusal.h"
#include "services/queues/broker/client_link.h"

namespace asterism::queues::amqp {

struct Link : ClientLink {
  using ClientLink::ClientLink;

  void send(uint16_t channel, const Method& method) {
    if (is_closing) return;
    method.append_to(pipeline.output(), channel);
    pipeline.flush();
  }
  /// With the exchange and the routing key of the message.
  void send(uint16_t channel, Method method, const Message& message) {
    if (is_closing) return;
    method.exchange = message.exchange;
    method.routing_key = message.routing_key;
    send(channel, method);
    append_content(pipeline.output(), channel, message.properties, message.body, frame_max);
  }

  size_t frame_max = frame_bytes_max;
  bool takes_cancels = false;  // the capability consumer_cancel_notify
};

}  // namespace asterism::queues::amqp
