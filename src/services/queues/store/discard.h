// Why a message is deleted although no consumer has acknowledged it.
#pragma once

#include <cstdint>

namespace asterism::queues {

enum class Discard : uint8_t {
  // The queue has no dead-letter exchange.
  expired,
  maxlen,
  rejected,
  delivery_limit,

  dead_letter,  // no queue has taken it
  unroutable,   // no queue has taken it from its publisher
  purged,
  queue_deleted,
  undeliverable,  // to its HTTP subscriber or its requester
};

}  // namespace asterism::queues
