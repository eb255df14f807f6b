// Why a message is deleted although no consumer has acknowledged it.
#pragma once

#include <cstdint>

namespace asterism::queues {

enum class Discard : uint8_t {
  // These four apply only if the queue has no dead-letter exchange.
  expired,
  maxlen,
  rejected,
  delivery_limit,

  dead_letter,  // no queue has accepted the dead letter
  unroutable,   // no queue has accepted the message from its publisher
  purged,
  queue_deleted,
  undeliverable,  // the message could not be delivered to its HTTP subscriber or its requester
};

}  // namespace asterism::queues
