// Streams of uTP over one UDP socket.
#pragma once

#include <map>

#include "engine/runtime/task_group.h"
#include "services/swarms/peer/context.h"

namespace asterism::swarms {

/// It must outlive its streams.
class UtpSocket {
 public:
  static constexpr size_t streams_max = 600;
  using Accept = std::function<void(std::unique_ptr<Stream>)>;

  UtpSocket(const PeerPorts& ports, std::unique_ptr<DatagramSocket> socket, Accept accept);
  /// Errors: unavailable, overloaded.
  Task<Result<std::unique_ptr<Stream>>> connect(Address address);

 private:
  class UtpStream;
  /// The peer, and the id in its packets.
  using Key = std::pair<Address, uint16_t>;

  void take_datagram(const Datagram& datagram);

  Executor& executor_;
  Random& random_;
  const std::unique_ptr<DatagramSocket> socket_;
  const Accept accept_;
  std::map<Key, UtpStream*> streams_;
  TaskGroup tasks_;
};

}  // namespace asterism::swarms
