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
  void send(uint16_t channel, Method method, const Message& message, const Buffer& large_body = {}) {
    if (is_closing) return;
    method.exchange = message.exchange;
    method.routing_key = message.routing_key;
    send(channel, method);
    if (large_body.empty())
      return append_content(pipeline.output(), channel, message.properties, message.body, frame_max);
    append_content_header(pipeline.output(), channel,
                          {.body_bytes = large_body.size(), .properties = message.properties});
    for (size_t sent = 0; sent < large_body.size(); sent += frame_max - Frame::overhead) {
      const Buffer payload = large_body.slice(sent, frame_max - Frame::overhead);
      Frame{.type = FrameType::body, .channel = channel, .payload = payload}.append_head(pipeline.output());
      pipeline.share(payload);
      Frame::append_end(pipeline.output());
    }
    pipeline.flush();
  }

  size_t frame_max = frame_bytes_max;
  bool takes_cancels = false;  // the capability consumer_cancel_notify
};

}  // namespace asterism::queues::amqp
