// A message of OpenWire, to and from what queues store. On a fiber it gives way. Pure.
#pragma once

#include "engine/base/buffer.h"
#include "services/queues/message/message.h"
#include "services/queues/openwire/commands.h"

namespace asterism::queues::openwire {

/// The address that other protocols have for the destination (docs/services/queues/jms.md#addresses).
Bytes address_of(const JmsDestination& destination);
/// Null if a client could not read the name.
JmsDestination destination_at(BytesView address);

/// From a client. Texts and bytes are stored as other protocols have them: inflated, and as UTF-8.
struct Arrived {
  Properties properties{};
  Bytes body{}, envelope{}, group{}, deduplication_id{};
  std::optional<int64_t> due_us{};

  /// Errors: corrupt, invalid_argument, too_large, unsupported.
  static Result<Arrived> from(const JmsMessage& sent, WallTime now);
  /// It refers to this, and lacks the properties, the exchange and the routing key.
  Message message() const;
};

/// For a client.
class Leaving {
 public:
  Leaving() = default;
  Leaving(const Leaving&) = delete;

  /// The stored message must outlive this. Errors: corrupt.
  Status read(const Message& stored);

  /// It lacks the destination. Its key has a null producer if the message is of another protocol, or a dead letter:
  /// clients drop a message whose key they have seen, and several subscriptions may give up the same message.
  JmsMessage message;
  /// The message's content, unless that is the stored body.
  Buffer converted;

 private:
  Bytes properties_;
};

}  // namespace asterism::queues::openwire
