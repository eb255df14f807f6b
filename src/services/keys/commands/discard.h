// What is dropped although no client has deleted it.
#pragma once

#include <cstdint>

namespace asterism::keys {

enum class Discard : uint8_t {
  expired,     // keys
  evicted,     // keys
  event,       // changes of keys that are not published
  subscriber,  // connections, with the messages that they have not taken
};

}  // namespace asterism::keys
