// The Datagrams port as coroutines use it.
#pragma once

#include "ports/datagrams.h"
#include "runtime/one_shot.h"

namespace asterism {

inline auto receive(DatagramSocket& socket) {
  return async<Datagram>([&](auto done) { socket.receive(std::move(done)); });
}

/// For a server's loop. Datagrams that have arrived are taken without a turn of the event loop, some in a row.
class DatagramReader {
 public:
  /// The socket must outlive it.
  explicit DatagramReader(DatagramSocket& socket) : socket_(socket) {}

  /// After an error of the socket it tries again.
  Task<Datagram> next() {
    if (auto arrived = ++in_a_row_ < in_a_row_max ? socket_.try_receive() : std::nullopt) co_return std::move(*arrived);
    in_a_row_ = 0;
    while (true) {
      if (auto datagram = co_await receive(socket_)) co_return std::move(*datagram);
      co_await sleep_for(retry_after);
    }
  }

 private:
  static constexpr size_t in_a_row_max = 32;
  static constexpr Duration retry_after = std::chrono::milliseconds(100);

  DatagramSocket& socket_;
  size_t in_a_row_ = 0;
};

}  // namespace asterism
