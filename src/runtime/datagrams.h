// The Datagrams port as coroutines use it.
#pragma once

#include "ports/datagrams.h"
#include "runtime/one_shot.h"

namespace asterism {

inline auto receive(DatagramSocket& socket) {
  return async<Datagram>([&](auto done) { socket.receive(std::move(done)); });
}

}  // namespace asterism
