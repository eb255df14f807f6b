// The sections of a message of AMQP 1.0 (part 3.2), to and from what queues store. Pure.
#pragma once

#include "engine/base/time.h"
#include "services/queues/amqp1/value.h"
#include "services/queues/message/message.h"

namespace asterism::queues::amqp1 {

/// Refers to the transfer's payload.
struct Arrived {
  Message message{};  // without destination, properties and envelope
  Properties properties{};
  /// The sections around the body as they came, so that a receiver of this protocol gets the same bare message.
  Bytes envelope{};
  // For a link without an address.
  BytesView to{};
  std::optional<bool> is_to_topic{};
  bool replies_to_topic = false;

  /// Errors: corrupt, too_large.
  static Result<Arrived> decode(BytesView payload, WallTime now);
};

/// `failures`: the header's delivery-count. For a large message they end before the body, and footer_of() follows that.
/// Errors: corrupt.
Result<Bytes> sections_of(BytesView stored, uint64_t failures, bool redelivered);
BytesView footer_of(BytesView stored);

// These give none for a message of another protocol.

/// The property absolute-expiry-time.
std::optional<int64_t> expiry_ms_of(const Message& message);
/// The body of a MapMessage or StreamMessage of JMS, as a table or an array. None for any other body, and for one above
/// 1 MiB or with more than Value::items() gives.
std::optional<Field> structured_body_of(const Message& message);

}  // namespace asterism::queues::amqp1
