// The kinds of things that the service drops although no client has deleted them.
#pragma once

#include <cstdint>

namespace asterism::keys {

enum class Discard : uint8_t {
  expired,     // keys
  evicted,     // keys
  event,       // keyspace events that are not published
  subscriber,  // subscribers' connections, with the messages that they have not read
};

}  // namespace asterism::keys
