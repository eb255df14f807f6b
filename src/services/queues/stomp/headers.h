// The headers of SEND and MESSAGE, to and from what queues store. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/queues/message/message.h"
#include "services/queues/stomp/frame.h"

namespace asterism::queues::stomp {

/// Refers to the frame.
struct Sent {
  Message message{};  // without destination and properties
  Properties properties{};

  /// Errors: invalid_argument.
  static Result<Sent> from(const Frame& send, WallTime now);
};

/// Adds them behind those that the frame has, and the body.
Status add_message(const Message& message, Frame& frame);
/// The arguments of queues among the headers, for one that the frame makes. Errors: invalid_argument.
Result<FieldTable> queue_arguments(const Frame& frame);
/// RabbitMQ also takes Python's spelling.
bool is_true(std::optional<BytesView> header);

}  // namespace asterism::queues::stomp
