// The Datagrams port as coroutines use it.
#pragma once

#include "engine/ports/datagrams.h"
#include "engine/runtime/one_shot.h"

namespace asterism {

inline auto receive(DatagramSocket& socket) {
  return async<Datagram>([&](auto done) { socket.receive(std::move(done)); });
}

/// A server's loop: calls `take(Datagram)` for each datagram until the task is destroyed. If `take` returns a task, the
/// next datagram waits for it. Datagrams that have arrived are taken without a turn of the event loop, 32 in a row at
/// most. After an error of the socket it pauses and tries again. The socket must outlive the task.
template <class Take>
Task<void> serve_datagrams(DatagramSocket& socket, Take take) {
  constexpr size_t in_a_row_max = 32;
  constexpr Duration retry_after = std::chrono::milliseconds(100);
  for (size_t in_a_row = 0;;) {
    std::optional<Datagram> datagram = ++in_a_row < in_a_row_max ? socket.try_receive() : std::nullopt;
    while (!datagram) {
      in_a_row = 0;
      if (auto received = co_await receive(socket))
        datagram = std::move(*received);
      else
        co_await sleep_for(retry_after);
    }
    if constexpr (std::is_void_v<std::invoke_result_t<Take&, Datagram>>)
      take(std::move(*datagram));
    else
      co_await take(std::move(*datagram));
  }
}

}  // namespace asterism
