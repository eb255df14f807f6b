// What becomes of messages that a client's redelivery policy has given up.
#pragma once

#include "services/queues/broker/inbox.h"

namespace asterism::queues::openwire {

inline constexpr BytesView dead_letter_queue = "ActiveMQ.DLQ";

/// Rejects the delivery if its queue has a place for dead letters. Otherwise it stores a copy in dead_letter_queue, for
/// which the client needs no permission, and then acknowledges the delivery. After an error the delivery is not
/// settled. Errors: those of Session; too_large (dead_letter_queue is full).
Task<Status> dead_letter(ClientLink& link, Bytes queue, Unacknowledged delivery, BytesView cause);

}  // namespace asterism::queues::openwire
